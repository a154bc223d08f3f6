"""Slows a consumer down while its effects keep ending with unknown outcomes, each of which is a dead letter."""

from __future__ import annotations

import logging
import threading
from time import monotonic

_UNKNOWN_MAX = 5
_PAUSE_FIRST, _PAUSE_MAX = 1.0, 60.0


class Breaker:
    """Once open, it admits one message, the probe, after each pause. A successful effect closes it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._unknown = 0
        self._pause = _PAUSE_FIRST
        self._next_at = 0.0
        self._probe: object = None

    def admit(self, message: object) -> float:
        """Returns 0 if the message may start, or else the seconds until the next probe."""
        with self._lock:
            if self._unknown < _UNKNOWN_MAX:
                return 0
            if (left := self._next_at - monotonic()) > 0:
                return left
            self._probe, self._next_at = message, monotonic() + self._pause
            return 0

    def skipped(self, message: object) -> None:
        """The effect did not run, as for a duplicate, so another message may be the probe."""
        with self._lock:
            if self._probe is message:
                self._probe, self._next_at = None, 0.0

    def succeeded(self) -> None:
        with self._lock:
            self._unknown, self._pause, self._probe = 0, _PAUSE_FIRST, None

    def failed(self, message: object) -> None:
        """The effect ended with an unknown outcome."""
        with self._lock:
            self._unknown += 1
            if self._probe is message:
                self._pause = min(2 * self._pause, _PAUSE_MAX)
            elif self._unknown != _UNKNOWN_MAX:
                return
            self._next_at = monotonic() + self._pause
            unknown, pause = self._unknown, self._pause
        text = "%d consecutive effects ended with an unknown outcome, so the consumer pauses for %g s before the next"
        logging.getLogger("onceward").warning(text, unknown, pause)
