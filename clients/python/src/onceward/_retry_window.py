"""Checks a record's age against the option `retry_window`."""

from __future__ import annotations

from ._options import REPEATABLE_WINDOW_MS
from .v1.idempotency_pb2 import BeginRequest
from .v1.types_pb2 import Record


def window_ms(begin: BeginRequest) -> int:
    """The call's retry window, or else the sidecar's default."""
    return begin.retry_window_ms or 89 * 86_400_000


def _is_past_window(begin: BeginRequest, record: Record) -> bool:
    """Whether the record's last change came after the window. Both timestamps are from the store's clock."""
    age_ms = record.updated_at.ToMilliseconds() - record.created_at.ToMilliseconds()
    return age_ms > window_ms(begin)


def with_window(begin: BeginRequest, record: Record, reason: str) -> str:
    """Adds the window to the reason of an error, if the record was dead-lettered after it."""
    if record.state != Record.DEAD_LETTERED or not _is_past_window(begin, record):
        return reason
    passed = f"the retry window of {window_ms(begin) / 1000:.10g} s has passed"
    if begin.retry_window_ms == REPEATABLE_WINDOW_MS:
        passed += " (23 hours, the default with repeatable: raise retry_window if a later retry is safe)"
    return f"{passed}: {reason}" if reason else passed
