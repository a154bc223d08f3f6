"""Idempotency-Key support for Flask views whose scope needs the request context, as with Flask-Login."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable
from io import BytesIO
from typing import Any, Unpack

from flask import Request, Response, current_app, request

from ._client import Client
from ._errors import NotRun
from ._http.answers import (
    ANSWER_MAX,
    FORMS,
    METHODS,
    Ambiguous,
    Answer,
    BadRequest,
    fingerprint,
    form_body,
    record_key,
    refusal,
)
from ._http.bodies import BODY_MEMORY, BodyMemory, Reserve, incomplete
from ._http.guard import GUARDED, KeyedRequest, admit, result_of, run_handler
from ._http.statuses import Ambiguity, ambiguity_of
from ._options import Key, Options, check_names
from ._results.values import Result
from ._transport.runtime import run_blocking

__all__ = ["idempotent"]

View = Callable[..., Any]


def idempotent(
    client: Client,
    scope: Callable[[Request], Key | None],
    *,
    required: bool = False,
    ambiguous: Ambiguous = "hold",
    ambiguous_on: Iterable[int] | None = None,
    retry_on: Iterable[int] | None = None,
    body_memory: int = BODY_MEMORY,
    **options: Unpack[Options],
) -> Callable[[View], View]:
    """A decorator that runs a POST or PATCH view once per Idempotency-Key.

    Put it below `login_required` and a rate limiter. `scope` gets the request, and returns the id of the user or
    tenant. The other options are those of `onceward.wsgi.IdempotencyKey`.
    """
    memory = BodyMemory(body_memory)
    ambiguity = ambiguity_of(ambiguous, ambiguous_on, retry_on)
    check_names(options)

    def decorate(view: View) -> View:
        @functools.wraps(view)
        def guarded(*args: Any, **named: Any) -> Any:
            run = functools.partial(current_app.ensure_sync(view), *args, **named)
            keys = [key.encode("latin-1") for key in request.headers.getlist("Idempotency-Key")]
            if request.method not in METHODS or not (keys or required) or GUARDED in request.environ:
                return run()
            with memory.request() as reserve:
                try:
                    keyed = _keyed(record_key(keys, scope(request)), reserve)
                except BadRequest as error:
                    return _response_of(error.answer)
                started = run_blocking(admit(client, keyed, options))
                if isinstance(started, Answer):
                    return _response_of(started)
                request.environ[GUARDED] = "true"
                call = _Call(run, ambiguity)
                if rejection := run_blocking(run_handler(started, call.run)):
                    return _response_of(rejection)
                if call.unhandled is not None:
                    raise call.unhandled
                return call.response

        return guarded

    return decorate


class _Call:
    """One run of a view, together with the application's error handlers."""

    def __init__(self, view: Callable[[], Any], ambiguity: Ambiguity) -> None:
        self._view = view
        self._ambiguity = ambiguity
        self.response: Response | None = None
        self.unhandled: Exception | None = None

    def run(self) -> Result:
        handled = None
        try:
            try:
                value = self._view()
            except Exception as error:
                handled, value = error, _handle(error)
            self.response = response = current_app.make_response(value)
            # An HTTPException becomes a response that looks streamed, but has a length.
            is_streamed = response.direct_passthrough or (response.is_streamed and response.content_length is None)
            body = b"" if is_streamed else response.get_data()
        except Exception as error:
            self.unhandled = error
            return result_of(None, error, self._ambiguity)
        headers = [(name.encode("latin-1"), value.encode("latin-1")) for name, value in response.headers]
        answer = Answer(response.status_code, headers, body, is_streamed or len(body) > ANSWER_MAX)
        return result_of(answer, handled, self._ambiguity)


def _handle(error: Exception) -> Any:
    """The response of an error handler. Raises the error if there is none, unless it is `NotRun`."""
    try:
        return current_app.handle_user_exception(error)
    except NotRun as unhandled:
        return _response_of(refusal(unhandled, is_inner=True))


def _keyed(key: str, reserve: Reserve) -> KeyedRequest:
    """A form counts by its fields and files, without the CSRF token: a CSRF check may have consumed its bytes."""
    reserve(length := request.content_length or 0)
    is_unread = "stream" not in vars(request)
    content_type, body = request.content_type or "", request.get_data()
    if is_unread and len(body) < length and not request.content_encoding:
        raise incomplete()  # Werkzeug leaves this check to a server that terminates the input, and gunicorn has none.
    reserve(max(len(body) - length, 0))
    # curl sends any file as a urlencoded form by default, and Werkzeug reads an invalid form as an empty one.
    is_raw = request.mimetype == FORMS[0] and body and not request.form
    if request.mimetype in FORMS and not is_raw:
        fields = (field for field in request.form.lists() if field[0] != "csrf_token")
        content_type, body = request.mimetype, form_body(fields, request.files.lists(), lambda file: file.filename)
    # `stream` is a cached property. Set it only now, because parsing a form replaces the stream with an exhausted one.
    vars(request)["stream"] = BytesIO(request.get_data())
    if is_unread:
        request.environ["wsgi.input"] = BytesIO(request.get_data())
    target = request.script_root + request.full_path.removesuffix("?")
    digest = fingerprint(request.method, target.encode(), content_type.encode("latin-1"), body)
    return KeyedRequest(request.method, key, target, digest)


def _response_of(answer: Answer) -> Response:
    headers = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in answer.headers]
    return current_app.response_class(answer.body, answer.status, headers)
