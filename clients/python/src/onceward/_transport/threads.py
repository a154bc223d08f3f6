"""The runtime of the blocking client: the effect runs in the caller's thread, what goes on beside it in others."""

from __future__ import annotations

import heapq
import inspect
import itertools
import threading
import time
from collections.abc import Awaitable, Callable, Generator
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from .runtime import CLOSE_TIMEOUT, Connection, Handle, Latch, Stop, T, Work, checked_result, run_blocking
from .status import CallError


class ThreadRuntime:
    """Does things in threads, which never keep a process alive."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._timer = _Timer()
        self._busy = 0
        self._idle = threading.Condition()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251  # Nothing else runs in this thread.

    def latch(self, seconds: float) -> Latch:
        return _Latch(seconds)

    async def perform(self, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        value = effect(*args)
        if isinstance(value, Future):
            value = value.result()
        if hasattr(type(value), "__await__") and not isinstance(value, _Done):
            if inspect.iscoroutine(value):
                value.close()
            raise TypeError("the effect of a blocking client returned an awaitable: use AsyncClient")
        return checked_result(value)

    def stoppable(self, reason: str) -> AbstractContextManager[Stop]:
        return nullcontext(lambda: None)  # A thread cannot be stopped: whoever runs in it asks whether it has lost.

    def start(self, work: Work[T]) -> Awaitable[T]:
        return _Done(run_blocking(work))

    async def shielded(self, work: Work[T]) -> T:
        self._enter()
        try:
            return await work
        finally:
            self._leave()

    async def cancellable(
        self, work: Work[T], left: Callable[[T | None], Work[None]], on_end: Callable[[], None] | None = None
    ) -> T:
        try:
            return await work
        except CallError:
            raise
        except BaseException:  # Such as KeyboardInterrupt, or the time limit of a task queue.
            self.afterwards(left(None))
            raise
        finally:
            if on_end is not None:
                on_end()

    def afterwards(self, work: Work[None]) -> None:
        self._enter()

        def run() -> None:
            try:
                run_blocking(work)
            finally:
                self._leave()

        try:
            threading.Thread(target=run, name="onceward", daemon=True).start()
        except RuntimeError:  # The process may start no more threads: better late than never.
            run()

    def from_hook(self, work: Work[None]) -> None:
        run_blocking(work)

    def later(self, seconds: float, work: Callable[[], Work[None]]) -> Handle:
        return self.call_later(seconds, lambda: self.afterwards(work()))

    def call_later(self, seconds: float, action: Callable[[], None]) -> Handle:
        return self._timer.at(time.monotonic() + seconds, action)

    def _enter(self) -> None:
        with self._idle:
            self._busy += 1

    def _leave(self) -> None:
        with self._idle:
            self._busy -= 1
            self._idle.notify_all()

    async def close(self) -> None:
        with self._idle:
            self._idle.wait_for(lambda: self._busy == 0, CLOSE_TIMEOUT)
        self._timer.close()
        await self.connection.close()


class _Latch(Future[bool]):
    def __init__(self, seconds: float) -> None:
        super().__init__()
        self._seconds = seconds

    def __await__(self) -> Generator[None, None, object]:
        return _Done(wait([self], self._seconds)).__await__()


class _Done(Awaitable[T]):
    """What has happened already."""

    def __init__(self, result: T) -> None:
        self._result = result

    def __await__(self) -> Generator[None, None, T]:
        return self._result
        yield  # Makes a generator of it.


class _Alarm:
    """Something to do at a time. Its function is gone once it is cancelled."""

    def __init__(self, action: Callable[[], None]) -> None:
        self.action: Callable[[], None] | None = action

    def cancel(self) -> None:
        self.action = None


class _Timer:
    """One thread that starts things in time, for all attempts of a client."""

    def __init__(self) -> None:
        self._alarms: list[tuple[float, int, _Alarm]] = []
        self._count = itertools.count()
        self._changed = threading.Condition()
        self._thread: threading.Thread | None = None
        self._closed = False

    def at(self, when: float, action: Callable[[], None]) -> _Alarm:
        alarm = _Alarm(action)
        with self._changed:
            heapq.heappush(self._alarms, (when, next(self._count), alarm))
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, name="onceward-timer", daemon=True)
                self._thread.start()
            elif self._alarms[0][2] is alarm:
                self._changed.notify()
        return alarm

    def _run(self) -> None:
        while alarm := self._next():
            if action := alarm.action:
                action()

    def _next(self) -> _Alarm | None:
        """Waits for the next alarm; None once the timer is closed."""
        with self._changed:
            while not self._closed:
                while self._alarms and self._alarms[0][2].action is None:
                    heapq.heappop(self._alarms)
                left = self._alarms[0][0] - time.monotonic() if self._alarms else None
                if left is not None and left <= 0:
                    return heapq.heappop(self._alarms)[2]
                self._changed.wait(left)
            return None

    def close(self) -> None:
        with self._changed:
            self._closed = True
            self._changed.notify()
