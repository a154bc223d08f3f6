"""Rejects new Begins during an overload, before they are sent. See "Overload" in docs/calling.md."""

from __future__ import annotations

import math
import threading
from asyncio import AbstractEventLoop
from time import monotonic

from .._errors import NotRun, Outcome

_SLOW = 0.125
"""A response that takes more seconds is slow. These three are a fortieth, a tenth and a quarter of the timeout."""
_GROWING = 0.5
"""A slower one starts an overload if the backlog has grown, and responses have been slow for `_BURST` seconds."""
_BURST = 1.25
"""A slower one always starts an overload."""
_GROWTH = 1.5
_OVERLOAD_TIME = 5.0
"""An overload ends this many seconds after its last rejection. It must outlast a long turn of the event loop."""
_UNANSWERED_MIN = 500
"""With fewer unanswered Begins, nothing is rejected."""
_BURST_CALLS = 10_000
_RETRY_AFTER = 1.0


class BeginLimit:
    """A context manager around each new Begin. Entering it raises `NotRun` if the Begin is rejected."""

    def __init__(self, loop: AbstractEventLoop | None = None) -> None:
        self._loop = loop
        self._is_watching = False
        self._lock = threading.Lock()
        self._unanswered = 0
        self._overloaded_until = 0.0
        self._has_started = False
        """A response has started an overload. If nothing is rejected before the backlog is gone, it was a burst."""
        self._slow: tuple[float, int] | None = None
        """Since when all responses have been slow, and the backlog then."""

    def __enter__(self) -> None:
        self.check()
        with self._lock:
            self._unanswered += 1
        if self._unanswered >= _UNANSWERED_MIN and self._loop and not self._is_watching:
            self._watch(self._loop, monotonic(), monotonic(), math.inf)

    def __exit__(self, *_error: object) -> None:
        with self._lock:
            self._unanswered -= 1
            if self._slow and not self._unanswered:
                self._has_started = False
                if monotonic() >= self._overloaded_until:
                    self._slow = None

    def check(self) -> None:
        """Raises `NotRun` if a new Begin would be rejected now."""
        if not self._slow or self._unanswered < _UNANSWERED_MIN:
            return
        now = monotonic()
        if self._has_started or now < self._overloaded_until:
            self._overloaded_until = now + _OVERLOAD_TIME
            reason = "the sidecar or this process is overloaded, so the call was not sent"
            raise NotRun(Outcome.NO_ANSWER, _RETRY_AFTER, reason)

    def _watch(self, loop: AbstractEventLoop, since: float, checked_at: float, lowest: float) -> None:
        """A saturated event loop reads responses too late to show an overload, but a late timer shows it.

        A timer cannot interrupt a turn, so calls that are made in one turn are all accepted.
        """

        def on_timer() -> None:
            now, backlog = monotonic(), self._unanswered
            if backlog < _UNANSWERED_MIN:
                self._is_watching = False
                return
            is_late = now - checked_at > 2 * _SLOW
            exceeds_burst = (is_late and now - since > _BURST) or backlog > _BURST_CALLS
            if (is_late and now < self._overloaded_until) or (exceeds_burst and backlog > _GROWTH * lowest):
                self.note_overload()
            self._watch(loop, since, now, min(lowest, backlog))

        self._is_watching = True
        loop.call_later(_SLOW, on_timer)

    def responded(self, took: float) -> None:
        """Takes the duration of a successful try, in seconds."""
        if took <= _SLOW:
            self._slow, self._has_started = None, False
            return
        now = monotonic()
        since, unanswered = self._slow = self._slow or (now - took, self._unanswered)
        is_growing = now - since > _BURST and self._unanswered > _GROWTH * unanswered
        if took > (_GROWING if is_growing else _BURST):
            self.note_overload()

    def note_overload(self) -> None:
        """Starts an overload."""
        self._slow = self._slow or (monotonic(), self._unanswered)
        self._has_started = True
