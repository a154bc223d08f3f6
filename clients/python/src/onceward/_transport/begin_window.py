"""Limits a client's unanswered Begins. See "Overload" in docs/calling.md."""

from __future__ import annotations

import threading
from collections import OrderedDict
from contextvars import ContextVar
from dataclasses import dataclass
from time import monotonic

from .._errors import NotRun, Outcome
from .runtime import Latch, Runtime

UNANSWERED_MAX = 1000
"""Further calls wait while this many Begins are unanswered."""
WAITING_MAX = 10_000
"""This many waiting calls are more than Python can serve within their timeout, so they start an overload."""
OVERLOAD = 1.0
"""In an overload, calls fail instead of waiting. It ends after this many seconds without such a failure.

The other clients let 50,000 calls wait and fail the oldest. Python's garbage collector would then take so long to scan
the waiting calls that running effects lose their leases.
"""
WAIT_SHARE = 4 / 5
"""A call fails unsent after this share of its timeout, because a Begin that times out may hold its key."""
NEWEST_FIRST = 1.0
"""For this many seconds after the oldest call has failed, the newest go first."""
RETRY_AFTER = 1.0
_NOT_SENT = "the sidecar or this process is stalled or overloaded, so the call was not sent"
_was_rejected: ContextVar[bool] = ContextVar("onceward_was_rejected", default=False)


@dataclass(eq=False, slots=True)
class _Waiter:
    until: float
    ended: Latch
    has_slot: bool = False


class BeginWindow:
    """Calls wait in order until the oldest fails. The next ones would then be sent just before their timeout, so the
    newest go first. The others still wait before they fail, which slows a worker pool down.
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._lock = threading.RLock()  # A finalizer can make a call in any thread, at any time.
        self._unanswered = 0
        self._waiting: OrderedDict[_Waiter, None] = OrderedDict()
        self._newest_first_until = 0.0
        self._overloaded_until = 0.0
        self._is_closed = False

    async def enter(self, timeout: float, is_nested: bool = False) -> float:
        """Takes a slot, which the caller must return with `leave`. Returns the rest of the timeout, or raises `NotRun`.

        A nested call does not wait, because its failure would leave the outcome of the enclosing effect unknown.
        """
        with self._lock:
            if self._unanswered < UNANSWERED_MAX or is_nested or self._is_closed:
                self._unanswered += 1
                return timeout
            since, wait = monotonic(), WAIT_SHARE * timeout
            waiter = None
            if len(self._waiting) >= WAITING_MAX or since < self._overloaded_until:
                self._overloaded_until = since + OVERLOAD
            else:
                waiter = _Waiter(since + wait, self._runtime.latch())
                self._waiting[waiter] = None
        if waiter is None:
            # A task that retries in a loop must not block the event loop. Yielding on its first rejection too would
            # lower the throughput of a server that has one task per request.
            if _was_rejected.get():
                await self._runtime.sleep(0)
            _was_rejected.set(True)
            raise NotRun(Outcome.NO_ANSWER, RETRY_AFTER, _NOT_SENT)
        try:
            await waiter.ended.wait(wait)
        except BaseException:  # Such as a cancellation or KeyboardInterrupt.
            with self._lock:
                self._waiting.pop(waiter, None)
            if waiter.has_slot:
                self.leave()
            raise
        with self._lock:
            if waiter in self._waiting:
                self._fail(waiter)
        if waiter.has_slot:
            return timeout - min(monotonic() - since, wait)
        if self._is_closed:
            raise NotRun(Outcome.NO_ANSWER, reason="the client was closed, so the call was not sent")
        raise NotRun(Outcome.NO_ANSWER, RETRY_AFTER, _NOT_SENT)

    def leave(self) -> None:
        """Returns a slot."""
        with self._lock:
            self._unanswered -= 1
            while self._waiting and self._unanswered < UNANSWERED_MAX:
                now = monotonic()
                waiter = next(reversed(self._waiting) if now < self._newest_first_until else iter(self._waiting))
                if now < waiter.until:
                    self._unanswered += 1
                    waiter.has_slot = True
                    self._end(waiter)
                else:  # Its timer is late.
                    self._fail(waiter)

    def close(self) -> None:
        """Fails the waiting calls. Later calls do not wait."""
        with self._lock:
            self._is_closed = True
            for waiter in list(self._waiting):
                self._end(waiter)

    def _fail(self, waiter: _Waiter) -> None:
        if waiter is next(iter(self._waiting)):
            self._newest_first_until = monotonic() + NEWEST_FIRST
        self._end(waiter)

    def _end(self, waiter: _Waiter) -> None:
        del self._waiting[waiter]
        waiter.ended.open()
