"""The runtime of the blocking client: the effect runs in the caller's thread, what goes on beside it in others."""

from __future__ import annotations

import heapq
import inspect
import itertools
import threading
import time
from collections.abc import Awaitable, Callable, Generator, Iterator
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeoutError
from contextlib import AbstractContextManager, nullcontext
from typing import Any

import grpc
from google.protobuf.message import Message

from ..v1.idempotency_pb2 import SessionRequest, SessionResponse
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .calls import call_alone, goes_alone, lease_method
from .connection import open_channel
from .mailbox import Call, Mailbox
from .runtime import CLOSE_TIMEOUT, Connection, Handle, Stop, T, Work, run_blocking
from .status import CallError, closed_error, error_of_call

_UNDER_WAY_MAX = 2


class ThreadRuntime:
    """Does things in threads, which never keep a process alive."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._timer = _Timer()
        self._busy = 0
        self._idle = threading.Condition()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251  # Nothing else runs in this thread.

    async def perform(self, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        value = effect(*args)
        if inspect.iscoroutine(value):
            value.close()
            raise TypeError("the effect of a blocking client returned a coroutine: use AsyncClient for async functions")
        return value

    def stoppable(self, reason: str) -> AbstractContextManager[Stop]:
        return nullcontext(lambda: None)  # A thread cannot be stopped: whoever runs in it asks whether it has lost.

    def start(self, work: Work[T]) -> Awaitable[T]:
        return _Done(run_blocking(work))

    async def to_its_end(self, work: Work[T]) -> T:
        self._enter()
        try:
            return await work
        finally:
            self._leave()

    async def unless_left(self, work: Work[T], left: Callable[[T | None], Work[None]]) -> T:
        try:
            return await work
        except CallError:
            raise
        except BaseException:  # Such as KeyboardInterrupt, or the time limit of a task queue.
            self.afterwards(left(None))
            raise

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

    def later(self, seconds: float, work: Callable[[], Work[None]]) -> Handle:
        return self._timer.at(time.monotonic() + seconds, lambda: self.afterwards(work()))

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
                wait = self._alarms[0][0] - time.monotonic() if self._alarms else None
                if wait is not None and wait <= 0:
                    return heapq.heappop(self._alarms)[2]
                self._changed.wait(wait)
            return None

    def close(self) -> None:
        with self._changed:
            self._closed = True
            self._changed.notify()


class ThreadConnection:
    """A channel with one Session on it, which all threads share."""

    def __init__(self, address: str) -> None:
        self.address = address
        self._channel = open_channel(address)
        self._stub = IdempotencyServiceStub(self._channel)
        self._lock = threading.Lock()
        self._stream: _Stream | None = None
        self._is_closed = False

    async def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        if self._is_closed:
            raise closed_error()
        size = request.ByteSize()
        if goes_alone(size, traceparent):
            return self._ask_alone(request, timeout, traceparent)
        answer: Future[SessionResponse] = Future()
        stream = self._add(Call(request, size, answer))
        try:
            return answer.result(timeout)
        except CallError as error:
            if error.info is None or error.info.reason != "RESPONSE_TOO_LARGE":
                raise
        except FutureTimeoutError:
            raise CallError(grpc.StatusCode.DEADLINE_EXCEEDED, "the sidecar did not answer in time") from None
        finally:
            if not answer.done():
                stream.abandon(answer)
        return self._ask_alone(request, timeout, traceparent)

    def _add(self, call: Call) -> _Stream:
        with self._lock:
            if self._stream is None or not self._stream.add(call):
                self._stream = _Stream(self._stub, call)
            return self._stream

    def _ask_alone(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        name, method, message, metadata = call_alone(self._stub, request, traceparent)
        try:
            return SessionResponse(**{name: method(message, timeout=timeout, metadata=metadata)})
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def ask_lease(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        if self._is_closed:
            raise closed_error()
        call, metadata = lease_method(self._channel, method, traceparent)
        try:
            return call(request, timeout=timeout, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def close(self) -> None:
        self._is_closed = True
        self._channel.close()


class _Stream:
    """One Session: gRPC takes its messages in a thread of its own, and another one reads."""

    def __init__(self, stub: IdempotencyServiceStub, first: Call) -> None:
        self._mailbox = Mailbox(_UNDER_WAY_MAX)
        self._mailbox.add(first)  # Before anything can end the stream.
        self._changed = threading.Condition()
        self._responses: Any = stub.Session(self._messages())
        threading.Thread(target=self._read, name="onceward-reader", daemon=True).start()

    def add(self, call: Call) -> bool:
        """Queues a call; False where the stream takes no more."""
        with self._changed:
            self._changed.notify()
            if self._mailbox.retired:
                return False
            self._mailbox.add(call)
            return True

    def abandon(self, answer: Future[SessionResponse]) -> None:
        """Forgets a call that was not answered in time."""
        with self._changed:
            answer.cancel()
            self._mailbox.retire()
            self._changed.notify()

    def _messages(self) -> Iterator[SessionRequest]:
        while True:
            with self._changed:
                while (message := self._mailbox.next()) is None:
                    if self._mailbox.ended:
                        return
                    self._changed.wait()
            yield message

    def _read(self) -> None:
        ended = CallError(grpc.StatusCode.UNAVAILABLE, "the stream ended before the answer")
        try:
            for response in self._responses:
                with self._changed:
                    self._mailbox.deliver(response)
                    if not self._mailbox.is_idle:  # Waking the other thread takes more than all else here.
                        self._changed.notify()
        except grpc.RpcError as error:
            ended = error_of_call(error)
        with self._changed:
            self._mailbox.fail(ended)
            self._changed.notify()
