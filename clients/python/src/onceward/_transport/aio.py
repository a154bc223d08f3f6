"""The runtime of AsyncClient, on the event loop of its caller."""

from __future__ import annotations

import asyncio
import inspect
import threading
from collections.abc import Callable
from types import TracebackType
from typing import Any

import grpc
import grpc.aio
from google.protobuf.message import Message

from .._errors import LeaseLost
from ..v1.idempotency_pb2 import SessionRequest, SessionResponse
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .calls import call_alone, goes_alone, unary_method
from .connection import open_async_channel
from .mailbox import Call, Mailbox
from .runtime import CLOSE_TIMEOUT, Connection, Handle, Stop, T, Work, checked_result
from .status import CallError, closed_error, error_of_call

_UNLIMITED = 1 << 30
_LAST_WORDS = 0.01
"""How long gRPC has to tell what a stream came to before its loop is closed, in seconds. It complains otherwise."""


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

    async def perform(self, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        value = effect(*args)
        while inspect.isawaitable(value):
            value = await value
        return checked_result(value)

    def stoppable(self, reason: str) -> _Stoppable:
        return _Stoppable(reason)

    async def to_its_end(self, work: Work[T]) -> T:
        task = self.start(work)
        left: asyncio.CancelledError | None = None
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError as error:
                left = error
        if left is not None:
            if not task.cancelled():
                task.exception()  # Nobody is there to be told.
            raise left
        return task.result()

    async def unless_left(self, work: Work[T], left: Callable[[T | None], Work[None]]) -> T:
        task = self.start(work)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:

            async def clean() -> None:
                await asyncio.wait([task])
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

    async def close(self) -> None:
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=CLOSE_TIMEOUT)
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
        self._cancelled_before = self._cancelled()
        return self._stop

    def _cancelled(self) -> int:
        """How often the task was cancelled. Python 3.10 does not count."""
        return self._task.cancelling() if hasattr(self._task, "cancelling") else 0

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
        has_left = self._cancelled() - self._cancelled_before > 1
        if hasattr(self._task, "uncancel"):
            self._task.uncancel()
        if isinstance(error, asyncio.CancelledError) and not has_left:
            raise LeaseLost(self._reason) from error


class AioConnection:
    """A channel with one Session on it: what is called in one turn of the loop leaves in one message."""

    def __init__(self, address: str) -> None:
        self.address = address
        self._channel = open_async_channel(address)
        self._stub = IdempotencyServiceStub(self._channel)  # type: ignore[arg-type]  # It takes both kinds of channels.
        self._stream: _Stream | None = None
        self._is_closed = False

    async def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        if self._is_closed:
            raise closed_error()
        size = request.ByteSize()
        if goes_alone(size, traceparent):
            return await self._ask_alone(request, timeout, traceparent)
        if self._stream is None or self._stream.mailbox.retired:
            if self._stream is not None:
                self._stream.wake()
            self._stream = _Stream(self._stub)
        try:
            return await self._stream.ask(request, size, timeout)
        except CallError as error:
            if error.info is None or error.info.reason != "RESPONSE_TOO_LARGE":
                raise
        return await self._ask_alone(request, timeout, traceparent)

    async def _ask_alone(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        name, method, message, metadata = call_alone(self._stub, request, traceparent)
        try:
            return SessionResponse(**{name: await method(message, timeout=timeout, metadata=metadata)})
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        if self._is_closed:
            raise closed_error()
        call, metadata = unary_method(self._channel, method, traceparent)
        try:
            return await call(request, timeout=timeout, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def close(self) -> None:
        self._is_closed = True
        if self._stream is not None:
            await self._stream.close()
        await self._channel.close()


class _Stream:
    """One Session, with a task that writes and one that reads."""

    def __init__(self, stub: IdempotencyServiceStub) -> None:
        self.mailbox = Mailbox(_UNLIMITED)
        self._loop = asyncio.get_running_loop()
        open_session: Any = stub.Session
        self._session = open_session()
        self._called = asyncio.Event()
        self._tasks = [self._loop.create_task(self._write()), self._loop.create_task(self._read())]

    async def ask(self, request: SessionRequest, size: int, timeout: float) -> SessionResponse:
        answer: asyncio.Future[SessionResponse] = self._loop.create_future()
        self.mailbox.add(Call(request, size, answer))
        self.wake()
        timer = self._loop.call_later(timeout, _expire, answer)
        try:
            return await answer
        finally:
            timer.cancel()
            if answer.cancelled() or isinstance(answer.exception(), _Expired):
                self.mailbox.retire()
                self.wake()

    def wake(self) -> None:
        """Lets the writer look what there is to do."""
        self._called.set()

    async def _write(self) -> None:
        try:
            while not self.mailbox.ended:
                await self._called.wait()
                self._called.clear()
                while message := self.mailbox.next():
                    await self._session.write(message)
            await self._session.done_writing()
        except (grpc.RpcError, asyncio.InvalidStateError):
            return  # The reader learns why, and tells everybody.

    async def _read(self) -> None:
        ended = CallError(grpc.StatusCode.UNAVAILABLE, "the stream closed before the response arrived")
        try:
            while (response := await self._session.read()) is not grpc.aio.EOF:
                self.mailbox.deliver(response)
                if self.mailbox.retired:
                    self.wake()
        except grpc.RpcError as error:
            ended = error_of_call(error)
        except asyncio.CancelledError:  # The loop ends, and nobody has closed the client.
            self._session.cancel()
            await asyncio.sleep(_LAST_WORDS)
        self.mailbox.fail(ended)
        self.wake()

    async def close(self) -> None:
        """Ends the stream in order, as gRPC complains of a loop that is closed before it has told everything."""
        self.mailbox.retire()
        self.wake()
        await asyncio.wait(self._tasks, timeout=0.1)
        self._session.cancel()
        await asyncio.wait(self._tasks, timeout=0.1)


class _Expired(CallError):
    """A call that was not answered in time."""


def _expire(answer: asyncio.Future[SessionResponse]) -> None:
    if not answer.done():
        answer.set_exception(_Expired(grpc.StatusCode.DEADLINE_EXCEEDED, "the sidecar did not respond in time"))
