"""The Idempotency-Key middleware for WSGI applications, such as Flask and Django."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from http.client import responses
from io import BytesIO
from typing import Any, Unpack
from urllib.parse import quote

from ._client import Client
from ._http.answers import ANSWER_MAX, METHODS, Ambiguous, Answer, BadRequest, Held, fingerprint, record_key
from ._http.bodies import BODY_MEMORY, BodyMemory, Reserve, declared_length, incomplete
from ._http.guard import GUARDED, KeyedRequest, admit, result_of, run_handler
from ._http.statuses import Ambiguity, ambiguity_of
from ._options import Key, Options, check_names
from ._results.values import Result
from ._transport.runtime import run_blocking

Environ = dict[str, Any]
StartResponse = Callable[..., Any]
App = Callable[[Environ, StartResponse], Iterable[bytes]]

_READ_BYTES = 64 << 10
_HANDLED = "onceward.handled"
"""In the environ: a list of the exceptions that the framework has turned into a 500."""


class IdempotencyKey:
    """Guards POST and PATCH requests that have an Idempotency-Key header.

    The application runs once per key, and retries get the stored response. Other requests pass through. A 401, 408, 425
    or 429 leaves the outcome unknown, so authenticate and limit rates before this middleware. A guarded response is
    sent only after the application has written all of it.

    `scope` returns the owner of the key, such as the id of the user or tenant, so that clients cannot read each other's
    responses. It receives the environ. `required` rejects requests without a key. `ambiguous` selects what happens
    after a 5xx or an exception; the default, "hold", blocks the key until it is resolved.
    `ambiguous_on` lists more statuses that leave the outcome unknown and are never stored, such as a provider's 409.
    `retry_on` lists statuses that the application sends only if nothing has happened, so a retry runs it again.
    `body_memory` limits the bytes of all buffered request bodies (default 32 MiB). Only the WSGI server limits the time
    to read a body.
    """

    def __init__(
        self,
        app: App,
        client: Client,
        scope: Callable[[Environ], Key | None],
        *,
        required: bool = False,
        ambiguous: Ambiguous = "hold",
        ambiguous_on: Iterable[int] | None = None,
        retry_on: Iterable[int] | None = None,
        body_memory: int = BODY_MEMORY,
        **options: Unpack[Options],
    ) -> None:
        self._app = app
        self._client = client
        self._scope = scope
        self._required = required
        self._ambiguity = ambiguity_of(ambiguous, ambiguous_on, retry_on)
        check_names(options)
        self._options = options
        self._memory = BodyMemory(body_memory)
        if "flask" in sys.modules and "blinker" in sys.modules:  # Before Flask 2.3, signals were optional.
            sys.modules["flask"].got_request_exception.connect(_note_flask_error)

    def __call__(self, environ: Environ, start_response: StartResponse) -> Iterable[bytes]:
        key: str | None = environ.get("HTTP_IDEMPOTENCY_KEY")
        if environ["REQUEST_METHOD"] not in METHODS or (key is None and not self._required) or GUARDED in environ:
            return self._app(environ, start_response)
        with self._memory.request() as reserve:
            try:
                name = record_key([] if key is None else [key.encode("latin-1")], self._scope(environ))
                body = _read(environ, reserve)
            except BadRequest as error:
                return _send(error.answer, "", start_response)
            return self._answer(environ, start_response, name, body)

    def _answer(self, environ: Environ, start_response: StartResponse, key: str, body: bytes) -> Iterable[bytes]:
        """Runs the application, or replays its response."""
        started = run_blocking(admit(self._client, _keyed(environ, key, body), self._options))
        if isinstance(started, Answer):
            return _send(started, "", start_response)
        call = _Call(self._app, {**environ, "wsgi.input": BytesIO(body), "CONTENT_LENGTH": str(len(body))})
        if rejection := run_blocking(run_handler(started, lambda: call.run(self._ambiguity))):
            return _send(rejection, "", start_response)
        if call.error is not None:
            raise call.error
        # The application ran, so its response is valid even if it was not stored.
        return _send(call.answer, call.reason, start_response)


class _Call:
    """One run of the application."""

    def __init__(self, app: App, environ: Environ) -> None:
        self._app = app
        self._handled: list[Exception] = []
        self._environ = {**environ, GUARDED: "true", _HANDLED: self._handled}
        self._pieces: list[bytes] = []
        self.answer = Answer(0)
        self.reason = ""
        self.error: Exception | None = None

    def run(self, ambiguity: Ambiguity) -> Result:
        """Runs the application as the effect, and converts its response or error to a result."""
        try:
            written = self._app(self._environ, self._start)
            try:
                self._pieces.extend(written)
            finally:
                close: Callable[[], object] | None = getattr(written, "close", None)
                if close is not None:
                    close()
            if self.answer.status == 0:
                raise Held("the application returned without a response")
        except Exception as error:
            self.error = error
            return result_of(None, error, ambiguity)
        self.answer.body = b"".join(self._pieces)
        self.answer.streamed = len(self.answer.body) > ANSWER_MAX
        return result_of(self.answer, next(iter(self._handled), None), ambiguity)

    def _start(self, status: str, headers: list[tuple[str, str]], exc_info: object = None) -> Callable[[bytes], None]:
        number, _, self.reason = status.partition(" ")
        named = [(name.encode("latin-1"), value.encode("latin-1")) for name, value in headers]
        self.answer = Answer(int(number), named)
        return self._pieces.append


def _note_flask_error(sender: object, exception: Exception, **extra: object) -> None:
    sys.modules["flask"].request.environ.get(_HANDLED, []).append(exception)


def _read(environ: Environ, reserve: Reserve) -> bytes:
    """The body of the request. Raises BadRequest."""
    length = declared_length(str(environ.get("CONTENT_LENGTH") or ""))
    if length is None and not environ.get("wsgi.input_terminated"):
        return b""
    body = bytearray()
    while len(body) != length:
        try:
            piece = environ["wsgi.input"].read(_READ_BYTES if length is None else min(_READ_BYTES, length - len(body)))
        except OSError as error:
            raise incomplete(isinstance(error, TimeoutError)) from None
        if not piece:
            break
        reserve(len(piece))
        body += piece
    if len(body) < (length or 0):
        raise incomplete()
    return bytes(body)


def _keyed(environ: Environ, key: str, body: bytes) -> KeyedRequest:
    target: str = environ.get("REQUEST_URI") or environ.get("RAW_URI") or ""
    if not target.startswith("/"):
        path = (environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")).encode("latin-1")
        target = quote(path, safe="/:@!$&'()*+,;=~")
    path_only = target.partition("?")[0]
    query = environ.get("QUERY_STRING", "")
    target = f"{path_only}?{query}" if query else path_only
    content_type: str = environ.get("CONTENT_TYPE") or ""
    digest = fingerprint(environ["REQUEST_METHOD"], target.encode("latin-1"), content_type.encode("latin-1"), body)
    return KeyedRequest(environ["REQUEST_METHOD"], key, target, digest)


def _send(answer: Answer, reason: str, start_response: StartResponse) -> Iterable[bytes]:
    headers = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in answer.headers]
    start_response(f"{answer.status} {reason or responses.get(answer.status, 'Unknown')}", headers)
    return [answer.body]
