"""The connection of the blocking client."""

from __future__ import annotations

import functools
import os
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any
from weakref import WeakSet

import grpc
from google.protobuf.message import Message

from ..v1.idempotency_pb2 import SessionRequest, SessionResponse
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .calls import call_alone, goes_alone, metadata_of, unary_method
from .connection import STOP_WAIT_SECONDS, check_process, close_channel, is_grpc_stopping, open_channel
from .credentials import Tls
from .endpoint import Credentials, Endpoint
from .mailbox import Call, Mailbox
from .runtime import CLOSE_TIMEOUT, Work
from .status import CallError, ClosedError, error_of_call

_UNDER_WAY_MAX = 2


class _Link:
    """A channel, its current Session, and the number of calls that use them."""

    def __init__(self, target: str, tls: Tls | None) -> None:
        self.tls = tls
        self.channel = open_channel(target, tls)
        _register_fork_hook()
        self.stub = IdempotencyServiceStub(self.channel)
        self.stream: _Stream | None = None
        self.calls = 0

    def close(self) -> None:
        close_channel(self.channel)
        if self.stream is not None:
            self.stream.reader.join(CLOSE_TIMEOUT)


class ThreadConnection:
    """A channel with one Session on it, which all threads share."""

    def __init__(self, endpoint: Endpoint) -> None:
        check_process()
        self.address = endpoint.address
        self._endpoint = endpoint
        self._lock = threading.RLock()  # A finalizer can make a call in any thread, at any time.
        self._link: _Link | None = None
        self._is_closed = False

    def _enter(self) -> _Link:
        """Counts a call. Opens a channel for the first one, after a fork, and when the TLS files have changed."""
        with self._lock:
            if self._is_closed:
                raise ClosedError()
            tls = self._endpoint.credentials().tls
            if self._link is None or self._link.tls is not tls:
                self.disconnect_if_idle()  # Otherwise its last call closes it.
                self._link = _Link(self._endpoint.target, tls)
                _connections.add(self)
            self._link.calls += 1
            return self._link

    def _leave(self, link: _Link) -> None:
        with self._lock:
            link.calls -= 1
            if link.calls == 0 and link is not self._link:
                link.close()

    def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> Work[SessionResponse]:
        return self._send(self._ask, request, timeout, traceparent)

    def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Work[Any]:
        def send(link: _Link) -> Any:
            return self._unary(unary_method(link.channel, method), request, timeout, traceparent)

        return self._send(send)

    async def _send(self, send: Callable[..., Any], *args: Any, may_resend: bool = True) -> Any:
        sent, link = self._endpoint.credentials(), self._enter()
        try:
            return send(link, *args)
        except CallError as error:
            if not (may_resend and self._endpoint.should_resend(sent, error)):
                raise
        finally:
            self._leave(link)
        return await self._send(send, *args, may_resend=False)

    def _ask(self, link: _Link, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        size = request.ByteSize()
        if goes_alone(size, traceparent):
            return self._ask_alone(link, request, timeout, traceparent)
        answer: Future[SessionResponse] = Future()
        stream = self._add(link, Call(request, size, answer))
        try:
            return answer.result(timeout)
        except CallError as error:
            if error.info is None or error.info.reason != "RESPONSE_TOO_LARGE":
                raise
        except TimeoutError:
            raise CallError(grpc.StatusCode.DEADLINE_EXCEEDED, "the sidecar did not respond in time") from None
        finally:
            if not answer.done():
                stream.abandon(answer)
        return self._ask_alone(link, request, timeout, traceparent)

    def _add(self, link: _Link, call: Call) -> _Stream:
        with self._lock:
            credentials = self._endpoint.credentials()
            if link.stream is None or not link.stream.add(call, credentials):
                link.stream = _Stream(link.stub, call, credentials, self)
            return link.stream

    def _ask_alone(self, link: _Link, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        name, method, message = call_alone(link.stub, request)
        return SessionResponse(**{name: self._unary(method, message, timeout, traceparent)})

    def _unary(self, method: Any, request: Message, timeout: float, traceparent: str) -> Any:
        metadata = metadata_of(self._endpoint.credentials().token, traceparent)
        try:
            return method(request, timeout=timeout, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._disconnect()

    def disconnect_if_idle(self) -> None:
        """Closes the channel unless a call is using it. The next call opens a new one."""
        with self._lock:
            if self._link is not None and self._link.calls == 0:
                self._disconnect()

    def _disconnect(self) -> None:
        if self._link is not None:
            self._link.close()
        self._link = None


_connections: WeakSet[ThreadConnection] = WeakSet()


def _before_fork() -> None:
    end = time.monotonic() + STOP_WAIT_SECONDS
    while True:
        for connection in list(_connections):  # In every round, because another thread may have made a call.
            connection.disconnect_if_idle()
        if not is_grpc_stopping() or time.monotonic() >= end:
            return
        time.sleep(0.001)


@functools.cache
def _register_fork_hook() -> None:
    """Called once a channel exists, because the hook that is registered last runs first.

    With GRPC_ENABLE_FORK_SUPPORT=1, gRPC's own hook pauses the threads that closing a channel waits for.
    """
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=_before_fork, after_in_child=_connections.clear)


class _Stream:
    """One Session: gRPC takes its messages in a thread of its own, and another one reads."""

    def __init__(
        self, stub: IdempotencyServiceStub, first: Call, credentials: Credentials, owner: ThreadConnection
    ) -> None:
        self._credentials = credentials
        self._owner = owner  # While the stream is open, a fork must find the connection even if its client is gone.
        self._mailbox = Mailbox(_UNDER_WAY_MAX)
        self._mailbox.add(first)  # Before anything can end the stream.
        self._changed = threading.Condition()
        self._responses: Any = stub.Session(self._messages(), metadata=metadata_of(credentials.token))
        self.reader = threading.Thread(target=self._read, name="onceward-reader", daemon=True)
        self.reader.start()

    def add(self, call: Call, credentials: Credentials) -> bool:
        """Queues a call; False where the stream takes no more."""
        with self._changed:
            self._changed.notify()
            if credentials is not self._credentials:
                self._mailbox.retire()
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
