"""Limits a client's unanswered Begins. See docs/reference/overload.md."""

from __future__ import annotations

import threading
from collections import OrderedDict
from time import monotonic

from .._errors import NotRun, Outcome
from .runtime import Handle, Latch, Runtime

UNANSWERED_MAX = 1000
"""Further calls wait while this many Begins are unanswered."""
WAITING_MAX = 50_000
"""If more calls wait, the oldest fails."""
WAIT_SHARE = 4 / 5
"""A call fails unsent after this share of its timeout, because a Begin that times out may hold its key."""
NEWEST_FIRST = 1.0
"""When the oldest call fails, the newest go first until this many seconds after its wait would have ended.

It is a fifth of the timeout, which in Python is the same for all calls.
"""
STARTS_PER_TURN = 48
"""While the newest go first, waiting calls start in groups of this size, with a turn of the event loop in between.

A whole window at once lives long enough to cause full garbage collections, which then prolong the overload.
"""
RETRY_AFTER = 1.0
_NOT_SENT = "the sidecar or this process is stalled or overloaded, so the call was not sent"


class BeginWindow:
    """Calls wait in order until the oldest fails or is cancelled. The next ones would then be sent just before their
    timeout, so the newest go first. The others still wait before they fail, which slows a worker pool down.

    The garbage collector scans every object of every waiting call, and can take most of the CPU in an overload. So a
    waiting call has only a latch, and all share one timer, which fails them in the order of their arrival.
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._lock = threading.RLock()  # A finalizer can make a call in any thread, at any time.
        self._unanswered = 0
        self._waiting: OrderedDict[Latch, float] = OrderedDict()
        """When each call fails unsent. Its latch gets True if it has a slot before then."""
        self._timer: Handle | None = None
        self._starts_left = STARTS_PER_TURN
        self._newest_first_until = 0.0
        self._is_closed = False

    def must_wait(self, is_nested: bool) -> bool:
        """A nested call does not wait, because its failure would leave the outcome of the enclosing effect unknown."""
        has_room = self._unanswered < UNANSWERED_MAX and not self._waiting
        return not (has_room or is_nested or self._is_closed)

    async def enter(self, timeout: float, is_nested: bool = False) -> float:
        """Takes a slot, to be returned with `leave`. Returns the rest of the timeout, or raises `NotRun`."""
        with self._lock:
            if not self.must_wait(is_nested):
                self._unanswered += 1
                return timeout
            since, wait = monotonic(), WAIT_SHARE * timeout
            latch = self._runtime.latch(wait)
            self._waiting[latch] = since + wait
            if len(self._waiting) == 1:
                self._set_timer()
            elif len(self._waiting) > WAITING_MAX:
                self._fail(next(iter(self._waiting)))
        try:
            await latch
        except BaseException:  # Such as a cancellation or KeyboardInterrupt.
            if self._stop_waiting(latch, is_cancelled=True):
                self.leave()
            raise
        if self._stop_waiting(latch):
            return timeout - min(monotonic() - since, wait)
        if self._is_closed:
            raise NotRun(Outcome.NO_ANSWER, reason="the client was closed, so the call was not sent")
        raise NotRun(Outcome.NO_ANSWER, RETRY_AFTER, _NOT_SENT)

    def leave(self) -> None:
        """Returns a slot."""
        with self._lock:
            self._unanswered -= 1
            self._start_waiting()

    def close(self) -> None:
        """Fails the waiting calls. Later calls do not wait."""
        with self._lock:
            self._is_closed = True
            for latch in list(self._waiting):
                self._end(latch, has_slot=False)
            self._set_timer()  # Cancels it.

    def _stop_waiting(self, latch: Latch, is_cancelled: bool = False) -> bool:
        """Returns whether the call has a slot."""
        with self._lock:
            if latch in self._waiting:
                if is_cancelled:
                    latch.cancel()
                self._fail(latch)
        return not latch.cancelled() and latch.result()

    def _start_waiting(self) -> None:
        while self._waiting and self._unanswered < UNANSWERED_MAX and self._starts_left:
            now = monotonic()
            is_newest_first = now < self._newest_first_until
            latch = next(reversed(self._waiting) if is_newest_first else iter(self._waiting))
            if latch.cancelled() or now >= self._waiting[latch]:  # Its task or the timer has not run yet.
                self._fail(latch)
                continue
            self._unanswered += 1
            self._end(latch, has_slot=True)
            if is_newest_first:
                self._starts_left -= 1
                if not self._starts_left:
                    self._set_timer()

    def _set_timer(self) -> None:
        """Sets it for the next group if the starts are used up, and otherwise for the end of the oldest call's wait."""
        if self._timer is not None:
            self._timer.cancel()
        if self._waiting:
            seconds = next(iter(self._waiting.values())) - monotonic() if self._starts_left else 0
            self._timer = self._runtime.call_later(seconds, self._on_timer)

    def _on_timer(self) -> None:
        with self._lock:
            now = monotonic()
            while self._waiting and now >= self._waiting[oldest := next(iter(self._waiting))]:
                self._fail(oldest)
            self._starts_left = STARTS_PER_TURN
            self._start_waiting()
            self._set_timer()

    def _fail(self, latch: Latch) -> None:
        if latch is next(iter(self._waiting)):
            wait_end = 0.0 if latch.cancelled() else self._waiting[latch]
            self._newest_first_until = max(monotonic(), wait_end) + NEWEST_FIRST
        self._end(latch, has_slot=False)

    def _end(self, latch: Latch, has_slot: bool) -> None:
        del self._waiting[latch]
        if not latch.cancelled():
            latch.set_result(has_slot)
