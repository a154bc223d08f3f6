"""The connection of the blocking client."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeoutError
from typing import Any
from weakref import WeakSet

import grpc
from google.protobuf.message import Message

from ..v1.idempotency_pb2 import SessionRequest, SessionResponse
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .calls import call_alone, goes_alone, unary_method
from .connection import check_process, close_channel, open_channel
from .mailbox import Call, Mailbox
from .runtime import CLOSE_TIMEOUT
from .status import CallError, closed_error, error_of_call

_UNDER_WAY_MAX = 2


class ThreadConnection:
    """A channel with one Session on it, which all threads share."""

    def __init__(self, address: str) -> None:
        check_process()
        self.address = address
        self._lock = threading.RLock()  # A finalizer can make a call in any thread, at any time.
        self._open: tuple[grpc.Channel, IdempotencyServiceStub] | None = None
        self._stream: _Stream | None = None
        self._calls = 0
        self._is_closed = False
        _connections.add(self)

    def _enter(self) -> tuple[grpc.Channel, IdempotencyServiceStub]:
        """Counts a call, and opens the channel for the first one and after a fork."""
        with self._lock:
            if self._is_closed:
                raise closed_error()
            if self._open is None:
                channel = open_channel(self.address)
                self._open = channel, IdempotencyServiceStub(channel)
            self._calls += 1
            return self._open

    def _leave(self) -> None:
        with self._lock:
            self._calls -= 1

    async def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        _, stub = self._enter()
        try:
            return self._ask(stub, request, timeout, traceparent)
        finally:
            self._leave()

    def _ask(
        self, stub: IdempotencyServiceStub, request: SessionRequest, timeout: float, traceparent: str
    ) -> SessionResponse:
        size = request.ByteSize()
        if goes_alone(size, traceparent):
            return self._ask_alone(stub, request, timeout, traceparent)
        answer: Future[SessionResponse] = Future()
        stream = self._add(stub, Call(request, size, answer))
        try:
            return answer.result(timeout)
        except CallError as error:
            if error.info is None or error.info.reason != "RESPONSE_TOO_LARGE":
                raise
        except FutureTimeoutError:
            raise CallError(grpc.StatusCode.DEADLINE_EXCEEDED, "the sidecar did not respond in time") from None
        finally:
            if not answer.done():
                stream.abandon(answer)
        return self._ask_alone(stub, request, timeout, traceparent)

    def _add(self, stub: IdempotencyServiceStub, call: Call) -> _Stream:
        with self._lock:
            if self._stream is None or not self._stream.add(call):
                self._stream = _Stream(stub, call, self)
            return self._stream

    def _ask_alone(
        self, stub: IdempotencyServiceStub, request: SessionRequest, timeout: float, traceparent: str
    ) -> SessionResponse:
        name, method, message, metadata = call_alone(stub, request, traceparent)
        try:
            return SessionResponse(**{name: method(message, timeout=timeout, metadata=metadata)})
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        channel, _ = self._enter()
        try:
            call, metadata = unary_method(channel, method, traceparent)
            return call(request, timeout=timeout, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_call(error) from None
        finally:
            self._leave()

    async def close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._disconnect()

    def disconnect_if_idle(self) -> None:
        """Closes the channel unless a call is using it. The next call opens a new one."""
        with self._lock:
            if self._calls == 0:
                self._disconnect()

    def _disconnect(self) -> None:
        if self._open is not None:
            close_channel(self._open[0])
        if self._stream is not None:
            self._stream.reader.join(CLOSE_TIMEOUT)
        self._open = self._stream = None


_connections: WeakSet[ThreadConnection] = WeakSet()


def _before_fork() -> None:
    for connection in list(_connections):
        connection.disconnect_if_idle()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_child=_connections.clear)


class _Stream:
    """One Session: gRPC takes its messages in a thread of its own, and another one reads."""

    def __init__(self, stub: IdempotencyServiceStub, first: Call, owner: ThreadConnection) -> None:
        self._owner = owner  # While the stream is open, a fork must find the connection even if its client is gone.
        self._mailbox = Mailbox(_UNDER_WAY_MAX)
        self._mailbox.add(first)  # Before anything can end the stream.
        self._changed = threading.Condition()
        self._responses: Any = stub.Session(self._messages())
        self.reader = threading.Thread(target=self._read, name="onceward-reader", daemon=True)
        self.reader.start()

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
        ended = CallError(grpc.StatusCode.UNAVAILABLE, "the stream closed before the response arrived")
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
