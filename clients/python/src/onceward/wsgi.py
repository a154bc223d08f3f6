"""Answers repeated requests with the answer to the first one: for Flask, Django and all others on WSGI."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from http.client import responses
from io import BytesIO
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ._client import Client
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

Environ = dict[str, Any]
StartResponse = Callable[..., Any]
App = Callable[[Environ, StartResponse], Iterable[bytes]]


class IdempotencyKey:
    """Guards POST and PATCH requests that have a header Idempotency-Key.

    The application runs once for each key, and later requests get its answer. Others pass. After an answer of 401, 408,
    425 or 429 the next request runs the application, so answer so only if nothing has happened. A guarded answer is
    sent when the application has written all of it.

    `scope` says whose keys they are, such as the id of the user or the tenant. Without it one customer would read the
    answer of another. It is given the environ. `required` refuses requests without a key.
    """

    def __init__(
        self,
        app: App,
        client: Client,
        scope: Callable[[Environ], str],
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

    def __call__(self, environ: Environ, start_response: StartResponse) -> Iterable[bytes]:
        key: str | None = environ.get("HTTP_IDEMPOTENCY_KEY")
        if environ["REQUEST_METHOD"] not in METHODS or (key is None and not self._required):
            return self._app(environ, start_response)
        try:
            name = record_key([] if key is None else [key.encode("latin-1")], self._scope(environ))
            body = _read(environ)
        except BadRequest as error:
            return _send(error.answer, "", start_response)
        return self._answer(environ, start_response, name, body)

    def _answer(self, environ: Environ, start_response: StartResponse, key: str, body: bytes) -> Iterable[bytes]:
        """Runs the application, or repeats what it answered."""
        call = _Call(self._app, {**environ, "wsgi.input": BytesIO(body), "CONTENT_LENGTH": str(len(body))})
        options: Options = {"fingerprint": _fingerprint(environ, body), **self._options}

        def run() -> Result:
            return call.run(self._ambiguous)

        try:
            stored = self._client.once(environ["REQUEST_METHOD"], key, run, **options)
        except NotRun as error:
            if not call.has_run:
                return _send(refusal(error), "", start_response)
        except Exception:
            if not call.has_run:
                raise
        else:
            if not call.has_run:
                return _send(of_result(stored), "", start_response)
        if call.error is not None:
            raise call.error
        # Whether or not it was stored: the application has done what it says.
        return _send(call.answer, call.reason, start_response)


class _Call:
    """One run of the application."""

    def __init__(self, app: App, environ: Environ) -> None:
        self._app = app
        self._environ = environ
        self._pieces: list[bytes] = []
        self.has_run = False
        self.answer = Answer(0)
        self.reason = ""
        self.error: Exception | None = None

    def run(self, ambiguous: Ambiguous) -> Result:
        """The effect: the application, judged by its answer."""
        self.has_run = True
        try:
            written = self._app(self._environ, self._start)
            try:
                self._pieces.extend(written)
            finally:
                close: Callable[[], object] | None = getattr(written, "close", None)
                if close is not None:
                    close()
            if self.answer.status == 0:
                raise Held("the application ended without an answer")
        except Exception as error:
            self.error = error
            if ambiguous == "hold" or ending_of(error):
                raise
            return to_result(Answer(500), ambiguous)
        self.answer.body = b"".join(self._pieces)
        self.answer.streamed = len(self.answer.body) > ANSWER_MAX
        return to_result(self.answer, ambiguous)

    def _start(self, status: str, headers: list[tuple[str, str]], exc_info: object = None) -> Callable[[bytes], None]:
        number, _, self.reason = status.partition(" ")
        named = [(name.encode("latin-1"), value.encode("latin-1")) for name, value in headers]
        self.answer = Answer(int(number), named)
        return self._pieces.append


def _read(environ: Environ) -> bytes:
    """The body of the request. Raises BadRequest."""
    length = environ.get("CONTENT_LENGTH") or ("" if environ.get("wsgi.input_terminated") else "0")
    size = int(length) if length else BODY_MAX + 1
    if length and size > BODY_MAX:
        raise too_long()
    body: bytes = environ["wsgi.input"].read(size) if size else b""
    if len(body) > BODY_MAX:
        raise too_long()
    return body


def _fingerprint(environ: Environ, body: bytes) -> bytes:
    target: str = environ.get("REQUEST_URI") or environ.get("RAW_URI") or ""
    if not target.startswith("/"):
        path = (environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")).encode("latin-1")
        target = quote(path, safe="/:@!$&'()*+,;=~")
    path_only = target.partition("?")[0]
    query = environ.get("QUERY_STRING", "")
    target = f"{path_only}?{query}" if query else path_only
    content_type: str = environ.get("CONTENT_TYPE") or ""
    return fingerprint(environ["REQUEST_METHOD"], target.encode("latin-1"), content_type.encode("latin-1"), body)


def _send(answer: Answer, reason: str, start_response: StartResponse) -> Iterable[bytes]:
    headers = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in answer.headers]
    start_response(f"{answer.status} {reason or responses.get(answer.status, 'Unknown')}", headers)
    return [answer.body]
