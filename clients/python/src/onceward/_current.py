"""What a call can learn from its context."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._attempt import Attempt

CURRENT: ContextVar[Attempt | None] = ContextVar("onceward.attempt", default=None)
"""The attempt whose effect is running. A task that the effect has started keeps it after the attempt has ended."""
IS_RETRIED: ContextVar[bool] = ContextVar("onceward.is_retried", default=False)
"""A task queue retries this task if a key is busy, so its outermost `once` need not wait."""
