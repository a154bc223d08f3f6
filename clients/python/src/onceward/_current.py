"""What a call can learn from its context."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Any

RUNNING: ContextVar[Any] = ContextVar("onceward.attempt", default=None)
"""The attempt whose effect is running, for the modules that `Attempt` imports. Others use the typed `CURRENT`."""
IS_RETRIED: ContextVar[bool] = ContextVar("onceward.is_retried", default=False)
"""A task queue retries this task if a key is busy, so its outermost `once` need not wait."""
