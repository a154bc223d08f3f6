"""The connection of AsyncClient."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import grpc
import grpc.aio
from google.protobuf.message import Message

from ..v1.idempotency_pb2 import SessionRequest, SessionResponse
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .calls import call_alone, goes_alone, metadata_of, unary_method
from .connection import open_async_channel
from .credentials import Tls
from .endpoint import Credentials, Endpoint
from .mailbox import Call, Mailbox
from .runtime import Work
from .status import CallError, ClosedError, error_of_call

_UNLIMITED = 1 << 30
_UNARY_RENEWALS_MAX = 128
"""Further renewals use the stream, because the sidecar closes a connection on which 1,000 calls time out together."""
_LAST_WORDS = 0.01
"""How long gRPC has to tell what a stream came to before its loop is closed, in seconds. It complains otherwise."""


class _Link:
    """A channel, its current Session, and the number of calls that use them."""

    def __init__(self, target: str, tls: Tls | None) -> None:
        self.tls = tls
        self.channel = open_async_channel(target, tls)
        self.stub = IdempotencyServiceStub(self.channel)
        self.stream: _Stream | None = None
        self.calls = 0

    async def close(self) -> None:
        if self.stream is not None:
            await self.stream.close()
        await self.channel.close()


class AioConnection:
    """A channel with one Session on it: what is called in one turn of the loop leaves in one message."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.address = endpoint.address
        self._endpoint = endpoint
        self._link = _Link(endpoint.target, endpoint.credentials().tls)
        self._closing: set[asyncio.Task[None]] = set()
        self._is_closed = False
        self._unary_renewals = 0

    def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> Work[SessionResponse]:
        return self._send(self._ask, request, timeout, traceparent)

    def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Work[Any]:
        def send(link: _Link) -> Work[Any]:
            return self._unary(unary_method(link.channel, method), request, timeout, traceparent)

        return self._send(send)

    async def _send(self, send: Callable[..., Awaitable[Any]], *args: Any, may_resend: bool = True) -> Any:
        if self._is_closed:
            raise ClosedError()
        link, sent = self._link, self._endpoint.credentials()
        if sent.tls is not link.tls:
            self._link = _Link(self._endpoint.target, sent.tls)
            self._close_if_idle(link)
            link = self._link
        link.calls += 1
        try:
            return await send(link, *args)
        except CallError as error:
            if not (may_resend and self._endpoint.should_resend(sent, error)):
                raise
        finally:
            link.calls -= 1
            if link is not self._link:
                self._close_if_idle(link)
        return await self._send(send, *args, may_resend=False)

    def _close_if_idle(self, link: _Link) -> None:
        """gRPC cannot change the TLS files of a channel, so the old channel is closed after its last call."""
        if link.calls == 0:
            task = asyncio.create_task(link.close())
            self._closing.add(task)
            task.add_done_callback(self._closing.discard)

    async def _ask(self, link: _Link, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        size = request.ByteSize()
        # Each message on the stream takes several turns of the loop, so on a busy loop renewals would block it.
        if request.HasField("renew") and self._unary_renewals < _UNARY_RENEWALS_MAX:
            self._unary_renewals += 1
            try:
                return await self._ask_alone(link, request, timeout, traceparent)
            finally:
                self._unary_renewals -= 1
        if goes_alone(size, traceparent):
            return await self._ask_alone(link, request, timeout, traceparent)
        stream, credentials = link.stream, self._endpoint.credentials()
        if stream is None or stream.mailbox.retired or stream.credentials is not credentials:
            if stream is not None:
                stream.mailbox.retire()
                stream.wake()
            stream = link.stream = _Stream(link.stub, credentials)
        try:
            return await stream.ask(request, size, timeout)
        except CallError as error:
            if error.info is None or error.info.reason != "RESPONSE_TOO_LARGE":
                raise
        return await self._ask_alone(link, request, timeout, traceparent)

    async def _ask_alone(
        self, link: _Link, request: SessionRequest, timeout: float, traceparent: str
    ) -> SessionResponse:
        name, method, message = call_alone(link.stub, request)
        return SessionResponse(**{name: await self._unary(method, message, timeout, traceparent)})

    async def _unary(self, method: Any, request: Message, timeout: float, traceparent: str) -> Any:
        metadata = metadata_of(self._endpoint.credentials().token, traceparent)
        try:
            return await method(request, timeout=timeout, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_call(error) from None

    async def close(self) -> None:
        self._is_closed = True
        await self._link.close()
        if self._closing:
            await asyncio.wait(self._closing)


class _Stream:
    """One Session, with a task that writes and one that reads."""

    def __init__(self, stub: IdempotencyServiceStub, credentials: Credentials) -> None:
        self.credentials = credentials
        self.mailbox = Mailbox(_UNLIMITED)
        self._loop = asyncio.get_running_loop()
        open_session: Any = stub.Session
        self._session = open_session(metadata=metadata_of(credentials.token))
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
        except grpc.RpcError, asyncio.InvalidStateError:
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
