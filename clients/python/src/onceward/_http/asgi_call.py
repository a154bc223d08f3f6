"""Runs an ASGI application, and holds its response back until it is stored."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

from .._results.values import Result
from .answers import ANSWER_MAX, Answer, Held
from .guard import GUARDED, result_of
from .statuses import Ambiguity

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
App = Callable[[Scope, Receive, Send], Awaitable[None]]

_UNKEPT_EXTENSIONS = ("http.response.pathsend", "http.response.zerocopysend", "http.response.trailers")
"""Ways to answer that leave nothing to be stored; an application that is not offered them sends an ordinary body."""
_RETURN_WAIT = 1.0
"""How long a finished response waits for the application to return, in seconds."""


class Call:
    """One run of the application. Its answer waits until it is stored."""

    def __init__(self, app: App, scope: Scope, body: bytes, send: Send) -> None:
        extensions = scope.get("extensions") or {}
        kept = {name: value for name, value in extensions.items() if name not in _UNKEPT_EXTENSIONS}
        self._app = app
        self._scope = {**scope, "extensions": kept, GUARDED: True}
        self._request: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]
        self._to = send
        self._answered = asyncio.Event()
        self._answer: Answer | None = None
        self._pieces: list[bytes] = []
        self._size = 0
        self._task: asyncio.Future[None] | None = None
        self._is_held = True
        self._has_sent = False
        self.error: BaseException | None = None
        """The exception that the framework has turned into the response."""

    def start(self) -> asyncio.Future[None]:
        """Starts the application, unless it is running."""
        if self._task is None:
            self._task = asyncio.ensure_future(self._app(self._scope, self._receive, self._send))
        return self._task

    async def run(self, ambiguity: Ambiguity, until_return: bool) -> Result:
        """The effect: the application until it returns, because it may commit after its response."""
        task = self.start()
        answered = asyncio.ensure_future(self._answered.wait())
        try:
            await asyncio.wait((task, answered), return_when=asyncio.FIRST_COMPLETED)
            if until_return and not task.done():
                await asyncio.wait((task,), timeout=_RETURN_WAIT)
                if not task.done():
                    with contextlib.suppress(Exception):  # The client has disconnected.
                        await self._release()
                    await asyncio.wait((task,))
        except asyncio.CancelledError:  # Another attempt has taken over.
            task.cancel()
            await asyncio.wait((task,))
            if until_return or not self._answered.is_set():
                self._is_held = False
                raise
        finally:
            answered.cancel()
        error = None
        if task.done():
            error = Held("the application was cancelled") if task.cancelled() else task.exception()
        if not self._answered.is_set() or self._answer is None:
            return result_of(None, error, Ambiguity() if task.cancelled() else ambiguity)
        if error is not None and until_return and self._answer.status < 500:
            self._is_held = False  # The commit may have failed. Even a Retryable may be a background task's.
            raise Held("the application failed after its response") from error
        return result_of(self._answer, self.error, ambiguity)

    async def _release(self) -> None:
        if self._is_held and self._answered.is_set() and self._answer is not None and not self._answer.streamed:
            self._is_held, self._has_sent = False, True
            await send_answer(self._answer, self._to)

    async def finish(self) -> None:
        """Sends what the caller has not got, and waits for what the application does after its answer."""
        await self._release()
        await self.start()

    async def replace(self, answer: Answer) -> None:
        """Sends this instead of the application's response and exception, unless that response is already out."""
        if not self._has_sent:
            self._is_held = False
            await send_answer(answer, self._to)
        with contextlib.suppress(Exception):
            await self.start()

    async def _receive(self) -> Message:
        if self._request:
            return self._request.pop()
        await self._answered.wait()  # An earlier disconnect must not stop the application.
        return {"type": "http.disconnect"}

    async def _send(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            self._answer = Answer(
                message["status"], [(bytes(name), bytes(value)) for name, value in message.get("headers", ())]
            )
            if any(
                name.lower() == b"content-type" and b"event-stream" in value for name, value in self._answer.headers
            ):
                await self._stream()
        elif message["type"] == "http.response.body" and self._answer is not None:
            await self._add(self._answer, bytes(message.get("body", b"")), bool(message.get("more_body", False)))
        else:
            await self._to(message)

    async def _add(self, answer: Answer, piece: bytes, more: bool) -> None:
        self._size += len(piece)
        if not answer.streamed:
            self._pieces.append(piece)
            if self._size > ANSWER_MAX:
                await self._stream()
        elif piece:
            await self._to({"type": "http.response.body", "body": piece, "more_body": True})
        if not more:
            if answer.streamed:
                await self._to({"type": "http.response.body", "body": b"", "more_body": False})
            answer.body, self._pieces = b"".join(self._pieces), []
            self._answered.set()

    async def _stream(self) -> None:
        """Sends what is there, and from then on everything as it comes."""
        assert self._answer is not None
        self._answer.streamed = self._has_sent = True
        pieces, self._pieces = b"".join(self._pieces), []
        await self._to(_start(self._answer))
        if pieces:
            await self._to({"type": "http.response.body", "body": pieces, "more_body": True})


def _start(answer: Answer) -> Message:
    return {"type": "http.response.start", "status": answer.status, "headers": answer.headers}


async def send_answer(answer: Answer, send: Send) -> None:
    await send(_start(answer))
    await send({"type": "http.response.body", "body": answer.body, "more_body": False})
