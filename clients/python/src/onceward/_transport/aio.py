"""The runtime of AsyncClient, on the event loop of its caller."""

from __future__ import annotations

import asyncio
import inspect
import sys
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from types import TracebackType
from typing import Any

from .._errors import LeaseLost
from .runtime import CLOSE_TIMEOUT, Connection, Handle, Latch, Stop, T, Work, checked_result


def _anyio_shield() -> AbstractContextManager[object]:
    """AnyIO cancels a task again in every turn of the loop, which uses a whole core unless the task shields itself."""
    scope = getattr(sys.modules.get("anyio"), "CancelScope", None)
    return scope(shield=True) if isinstance(scope, type) else nullcontext()


class AioRuntime:
    """Does things as tasks of the running loop."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._loop = asyncio.get_running_loop()
        self._thread = threading.get_ident()
        self._tasks: set[asyncio.Task[Any]] = set()

    def start(self, work: Work[T]) -> asyncio.Task[T]:
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def latch(self, seconds: float) -> Latch:
        return self._loop.create_future()

    async def perform(self, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        value = effect(*args)
        while inspect.isawaitable(value):
            value = await value
        return checked_result(value)

    def stoppable(self, reason: str) -> _Stoppable:
        return _Stoppable(reason)

    def _end_of(self, task: asyncio.Task[Any]) -> asyncio.Future[None]:
        """Like `asyncio.wait([task])`, which costs several times as much. Cancelling it does not cancel the task."""
        ended: asyncio.Future[None] = self._loop.create_future()
        task.add_done_callback(lambda _: None if ended.done() else ended.set_result(None))
        return ended

    async def shielded(self, work: Work[T]) -> T:
        task = self.start(work)
        left: asyncio.CancelledError | None = None
        while not task.done():
            try:
                with nullcontext() if left is None else _anyio_shield():
                    await self._end_of(task)
            except asyncio.CancelledError as error:
                left = error
        if left is not None:
            if not task.cancelled():
                task.exception()  # Nobody is there to be told.
            raise left
        return task.result()

    async def cancellable(
        self, work: Work[T], left: Callable[[T | None], Work[None]], on_end: Callable[[], None] | None = None
    ) -> T:
        task = self.start(work)
        if on_end is not None:
            task.add_done_callback(lambda _: on_end())
        try:
            await self._end_of(task)
        except asyncio.CancelledError:

            async def clean() -> None:
                await self._end_of(task)
                known = not task.cancelled() and task.exception() is None
                await left(task.result() if known else None)

            self.afterwards(clean())
            raise
        return task.result()

    def afterwards(self, work: Work[None]) -> None:
        self.start(work)

    def from_hook(self, work: Work[None]) -> None:
        if self._loop.is_closed():
            work.close()  # The lease expires instead.
        elif threading.get_ident() == self._thread:
            self.start(work)
        else:
            self._loop.call_soon_threadsafe(self.start, work)

    def later(self, seconds: float, work: Callable[[], Work[None]]) -> Handle:
        return self._loop.call_later(seconds, lambda: self.start(work()))

    def call_later(self, seconds: float, action: Callable[[], None]) -> Handle:
        return self._loop.call_later(seconds, action)

    async def close(self) -> None:
        end = self._loop.time() + CLOSE_TIMEOUT
        while self._tasks and (left := end - self._loop.time()) > 0:  # A task may start another one.
            await asyncio.wait(self._tasks, timeout=left)
        await self.connection.close()


class _Stoppable:
    """A block whose task can be cancelled, as that of `asyncio.timeout`."""

    def __init__(self, reason: str) -> None:
        self._reason = reason
        self._task: Any = None
        self._cancelled_before = 0
        self._is_stopped = self._has_ended = False

    def __enter__(self) -> Stop:
        self._task = asyncio.current_task()
        self._cancelled_before = self._task.cancelling()
        return self._stop

    def _stop(self) -> None:
        if not self._is_stopped and not self._has_ended:
            self._is_stopped = True
            self._task.cancel()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._has_ended = True
        if not self._is_stopped:
            return
        has_left = self._task.uncancel() > self._cancelled_before
        if isinstance(error, asyncio.CancelledError) and not has_left:
            raise LeaseLost(self._reason) from error
