"""The Idempotency-Key middleware for ASGI applications, such as FastAPI, Starlette and Django."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Iterable
from typing import Literal, Unpack
from urllib.parse import quote

from ._attempt import Attempt
from ._client import AsyncClient
from ._http.answers import METHODS, Ambiguous, Answer, BadRequest, fingerprint, record_key
from ._http.asgi_call import App, Call, Message, Receive, Scope, Send, send_answer
from ._http.bodies import BODY_MEMORY, BODY_TIMEOUT, BodyMemory, Reserve, incomplete
from ._http.guard import GUARDED, KeyedRequest, admit, run_handler
from ._http.statuses import ambiguity_of
from ._options import Duration, Key, Options, check_names, seconds_of

__all__ = ["Ambiguous", "App", "Complete", "IdempotencyKey", "Message", "Receive", "Scope", "Send"]

Complete = Literal["return", "response"]
"""When the response is stored: when the application returns, or as soon as the response is complete."""


class IdempotencyKey:
    """Guards POST and PATCH requests that have an Idempotency-Key header.

    The application runs once per key, and retries get the stored response. Other requests pass through. A 401, 408, 425
    or 429 leaves the outcome unknown, so authenticate and limit rates before this middleware.

    `scope` returns the owner of the key, such as the id of the user or tenant, so that clients cannot read each other's
    responses. It receives the ASGI scope, and may be async. `required` rejects requests without a key. `ambiguous`
    selects what happens after a 5xx or an exception; the default, "hold", blocks the key until it is resolved.
    `ambiguous_on` lists more statuses that leave the outcome unknown and are never stored, such as a provider's 409.
    `retry_on` lists statuses that the application sends only if nothing has happened, so a retry runs it again.
    `body_memory` limits the bytes of all buffered request bodies (default 32 MiB), and `body_timeout`
    the wait for the next part of a body (default 30 s). `complete="response"` stores the response as soon as it is
    complete, instead of when the application returns.
    """

    def __init__(
        self,
        app: App,
        client: AsyncClient,
        scope: Callable[[Scope], Key | Awaitable[Key | None] | None],
        *,
        required: bool = False,
        ambiguous: Ambiguous = "hold",
        ambiguous_on: Iterable[int] | None = None,
        retry_on: Iterable[int] | None = None,
        complete: Complete = "return",
        body_memory: int = BODY_MEMORY,
        body_timeout: Duration = BODY_TIMEOUT,
        **options: Unpack[Options],
    ) -> None:
        self._app = app
        self._client = client
        self._scope = scope
        self._required = required
        self._ambiguity = ambiguity_of(ambiguous, ambiguous_on, retry_on)
        check_names(options)
        self._options = options
        if complete not in ("return", "response"):
            raise ValueError(f'complete must be "return" or "response", but is {complete!r}')
        self._until_return = complete == "return"
        self._memory = BodyMemory(body_memory)
        self._body_timeout = seconds_of(body_timeout)
        if self._body_timeout <= 0:
            raise ValueError(f"body_timeout must be positive, but is {body_timeout}")

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["method"] not in METHODS or GUARDED in scope:
            return await self._app(scope, receive, send)
        keys = [value for name, value in scope["headers"] if name.lower() == b"idempotency-key"]
        if not keys and not self._required:
            return await self._app(scope, receive, send)
        try:
            with self._memory.request() as reserve:
                return await self._guard(scope, send, keys, lambda: self._read(receive, reserve))
        except _Disconnected:
            return None
        except BadRequest as error:
            if error.answer.status == 408 and scope.get("http_version") == "1.1":
                error.answer.headers.append((b"connection", b"close"))
            return await send_answer(error.answer, send)

    async def _guard(self, scope: Scope, send: Send, keys: list[bytes], read: Callable[[], Awaitable[bytes]]) -> None:
        """Runs the application, or replays its response."""
        owner = self._scope(scope)
        key = record_key(keys, await owner if inspect.isawaitable(owner) else owner)
        body = await read()
        started = await self._admit(scope, key, body)
        if isinstance(started, Answer):
            return await send_answer(started, send)
        return await self._run(started, Call(self._app, scope, body, send))

    async def _admit(self, scope: Scope, key: str, body: bytes) -> Attempt | Answer:
        path: bytes = scope.get("raw_path") or quote(scope["path"], safe="/:@!$&'()*+,;=~").encode()
        query: bytes = scope.get("query_string", b"")
        target = path.split(b"?", 1)[0] + (b"?" + query if query else b"")
        content_type = next((value for name, value in scope["headers"] if name.lower() == b"content-type"), b"")
        digest = fingerprint(scope["method"], target, content_type, body)
        request = KeyedRequest(scope["method"], key, target.decode("latin-1"), digest)
        return await admit(self._client, request, self._options)

    async def _run(self, attempt: Attempt, call: Call) -> None:
        work = run_handler(attempt, lambda: call.run(self._ambiguity, self._until_return))
        rejection = await (attempt._sidecar.runtime.shielded(work) if attempt._settings.detached else work)
        await (call.finish() if rejection is None else call.replace(rejection))

    async def _read(self, receive: Receive, reserve: Reserve) -> bytes:
        """The body of the request. Raises BadRequest. An ASGI server reports a short body as a disconnect."""
        body = bytearray()
        while True:
            try:
                message = await asyncio.wait_for(receive(), self._body_timeout)
            except TimeoutError:
                raise incomplete(timed_out=True) from None
            if message["type"] == "http.disconnect":
                raise _Disconnected
            piece = message.get("body", b"")
            reserve(len(piece))
            body += piece
            if not message.get("more_body", False):
                return bytes(body)


class _Disconnected(Exception):
    """The client disconnected before the end of its body."""
