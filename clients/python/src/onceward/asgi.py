"""Answers repeated requests with the answer to the first one: for FastAPI, Starlette, Django and all others on ASGI."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable, MutableMapping
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ._client import AsyncClient
from ._errors import NotRun, ending_of
from ._http.answers import (
    ANSWER_MAX,
    BODY_MAX,
    METHODS,
    Ambiguous,
    Answer,
    BadRequest,
    Held,
    fingerprint,
    of_result,
    record_key,
    refusal,
    to_result,
    too_long,
)
from ._options import Options
from ._results.values import Result

if TYPE_CHECKING:
    from typing_extensions import Unpack

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
App = Callable[[Scope, Receive, Send], Awaitable[None]]

_UNKEPT_EXTENSIONS = ("http.response.pathsend", "http.response.zerocopysend", "http.response.trailers")
"""Ways to answer that leave nothing to be stored; an application that is not offered them sends an ordinary body."""


class IdempotencyKey:
    """Guards POST and PATCH requests that have a header Idempotency-Key.

    The application runs once for each key, and later requests get its answer. Others pass. After an answer of 401, 408,
    425 or 429 the next request runs the application, so answer so only if nothing has happened.

    `scope` says whose keys they are, such as the id of the user or the tenant. Without it one customer would read the
    answer of another. It is given the ASGI scope, and may be async. `required` refuses requests without a key.
    """

    def __init__(
        self,
        app: App,
        client: AsyncClient,
        scope: Callable[[Scope], str | Awaitable[str]],
        *,
        required: bool = False,
        ambiguous: Ambiguous = "hold",
        **options: Unpack[Options],
    ) -> None:
        self._app = app
        self._client = client
        self._scope = scope
        self._required = required
        self._ambiguous: Ambiguous = ambiguous
        self._options = options

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["method"] not in METHODS:
            return await self._app(scope, receive, send)
        keys = [value for name, value in scope["headers"] if name.lower() == b"idempotency-key"]
        if not keys and not self._required:
            return await self._app(scope, receive, send)
        owner = self._scope(scope)
        try:
            key = record_key(keys, await owner if inspect.isawaitable(owner) else owner)
            body = await _read(receive)
        except BadRequest as error:
            return await _send(error.answer, send)
        if body is not None:
            await self._answer(scope, send, key, body)
        return None

    async def _answer(self, scope: Scope, send: Send, key: str, body: bytes) -> None:
        """Runs the application, or repeats what it answered."""
        call = _Call(self._app, scope, body, send)
        options: Options = {"detached": True, "fingerprint": _fingerprint(scope, body), **self._options}

        async def run() -> Result:
            return await call.run(self._ambiguous)

        try:
            stored = await self._client.once(scope["method"], key, run, **options)
        except NotRun as error:
            if not call.has_run:
                return await _send(refusal(error), send)
        except Exception:
            if not call.has_run:
                raise
        else:
            if not call.has_run:
                return await _send(of_result(stored), send)
        return await call.finish()  # Whether or not it was stored: the application has done what it says.


class _Call:
    """One run of the application. Its answer waits until it is stored."""

    def __init__(self, app: App, scope: Scope, body: bytes, send: Send) -> None:
        extensions = scope.get("extensions") or {}
        kept = {name: value for name, value in extensions.items() if name not in _UNKEPT_EXTENSIONS}
        self._app = app
        self._scope = {**scope, "extensions": kept}
        self._request: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]
        self._to = send
        self._answered = asyncio.Event()
        self._answer: Answer | None = None
        self._pieces: list[bytes] = []
        self._size = 0
        self._task: asyncio.Future[None] | None = None

    @property
    def has_run(self) -> bool:
        return self._task is not None

    async def run(self, ambiguous: Ambiguous) -> Result:
        """The effect: the application up to the end of its answer. What it does after that belongs to nobody."""
        self._task = asyncio.ensure_future(self._app(self._scope, self._receive, self._send))
        answered = asyncio.ensure_future(self._answered.wait())
        try:
            await asyncio.wait((self._task, answered), return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:  # Another attempt has taken over.
            self._task.cancel()
            await asyncio.wait((self._task,))
            if not self._answered.is_set():
                raise
        finally:
            answered.cancel()
        if self._answered.is_set() and self._answer is not None:
            self._answer.body = b"".join(self._pieces)
            return to_result(self._answer, ambiguous)
        if ambiguous == "hold" or self._task.cancelled() or ending_of(self._task.exception()):
            self._task.result()
            raise Held("the application ended without an answer")
        return to_result(Answer(500), ambiguous)

    async def finish(self) -> None:
        """Sends what the caller has not got, and waits for what the application does after its answer."""
        if self._answered.is_set() and self._answer is not None and not self._answer.streamed:
            await _send(self._answer, self._to)
        if self._task is not None:
            await self._task

    async def _receive(self) -> Message:
        if self._request:
            return self._request.pop()
        # Whoever hangs up does not stop the application, so it is not told.
        return await asyncio.get_running_loop().create_future()  # type: ignore[no-any-return]

    async def _send(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            self._answer = Answer(
                message["status"], [(bytes(name), bytes(value)) for name, value in message["headers"]]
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
            self._answered.set()

    async def _stream(self) -> None:
        """Sends what is there, and from then on everything as it comes."""
        assert self._answer is not None
        self._answer.streamed = True
        pieces, self._pieces = b"".join(self._pieces), []
        await self._to(_start(self._answer))
        if pieces:
            await self._to({"type": "http.response.body", "body": pieces, "more_body": True})


async def _read(receive: Receive) -> bytes | None:
    """The body of the request; None where the caller has left before its end. Raises BadRequest."""
    pieces: list[bytes] = []
    size = 0
    while True:
        message = await receive()
        if message["type"] == "http.disconnect":
            return None
        pieces.append(message.get("body", b""))
        size += len(pieces[-1])
        if size > BODY_MAX:
            raise too_long()
        if not message.get("more_body", False):
            return b"".join(pieces)


def _fingerprint(scope: Scope, body: bytes) -> bytes:
    path: bytes = scope.get("raw_path") or quote(scope["path"], safe="/:@!$&'()*+,;=~").encode()
    query: bytes = scope.get("query_string", b"")
    target = path.split(b"?", 1)[0] + (b"?" + query if query else b"")
    content_type = next((value for name, value in scope["headers"] if name.lower() == b"content-type"), b"")
    return fingerprint(scope["method"], target, content_type, body)


def _start(answer: Answer) -> Message:
    return {"type": "http.response.start", "status": answer.status, "headers": answer.headers}


async def _send(answer: Answer, send: Send) -> None:
    await send(_start(answer))
    await send({"type": "http.response.body", "body": answer.body, "more_body": False})
