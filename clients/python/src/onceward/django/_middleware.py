"""The middleware. An attempt begins in `process_view`, after the CSRF check, and ends outside ATOMIC_REQUESTS."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from types import FunctionType
from typing import Any, TypeVar, Unpack

from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpResponse
from django.http.response import HttpResponseBase
from django.urls import get_resolver
from django.utils.module_loading import import_string

from .._attempt import CURRENT, Attempt
from .._call_groups import InnerCalls
from .._errors import NotRun
from .._http.answers import ANSWER_MAX, METHODS, Ambiguous, Answer, BadRequest, missing_key, record_key, refusal
from .._http.bodies import BODY_MEMORY, BodyMemory
from .._http.guard import GUARDED, KeyedRequest, admit, result_of, run_handler
from .._http.statuses import Ambiguity, ambiguity_of
from .._options import Options, check_names
from .._transport.runtime import run_blocking
from ._handled import observe_errors
from ._request import authenticated, fingerprint_of, ninja_operation, read_body, scope_of
from ._settings import client, setting

View = TypeVar("View", bound=Callable[..., Any])
_NAME = "onceward.django.IdempotencyKey"
_CSRF = "django.middleware.csrf.CsrfViewMiddleware"
_DECORATORS_MAX = 4
_marked: set[str] = set()
"""The names of the views that use `idempotent`."""


@dataclass(frozen=True)
class _ViewOptions:
    required: bool = False
    ambiguity: Ambiguity = field(default_factory=Ambiguity)
    options: Options = field(default_factory=Options)


def idempotent(
    *,
    required: bool = False,
    ambiguous: Ambiguous = "hold",
    ambiguous_on: Iterable[int] | None = None,
    retry_on: Iterable[int] | None = None,
    **options: Unpack[Options],
) -> Callable[[View], View]:
    """Sets the middleware's options for one view function, view class or method of a view class.

    They are those of `onceward.wsgi.IdempotencyKey`. A throttle runs inside the view, so it needs `retry_on=[429]`.
    """
    check_names(options)
    chosen = _ViewOptions(required, ambiguity_of(ambiguous, ambiguous_on, retry_on), options)

    def mark(view: Any) -> Any:
        _marked.add(getattr(view, "__name__", "view"))
        view.onceward_options = chosen
        return view

    return mark


def _check_middleware(**_: Any) -> list[Any]:
    """A system check: without the middleware, `idempotent` has no effect."""
    if getattr(settings, "ROOT_URLCONF", None):
        _views = get_resolver().url_patterns  # Imports the views.
    installed = map(import_string, settings.MIDDLEWARE)
    if not _marked or any(isinstance(kind, type) and issubclass(kind, IdempotencyKey) for kind in installed):
        return []
    text = f"@idempotent has no effect, so retries will run these views again: {', '.join(sorted(_marked))}"
    return [checks.Warning(text, hint=f'Add "{_NAME}" to MIDDLEWARE.', id="onceward.W001")]


checks.register(_check_middleware, checks.Tags.urls)


def _options_of(view: Any, method: str) -> _ViewOptions:
    kind = getattr(view, "view_class", None) or getattr(view, "cls", None)
    handler = getattr(kind, (getattr(view, "actions", None) or {}).get(method, method), None)
    handler = handler or getattr(ninja_operation(view, method.upper()), "view_func", None)
    places = (handler, view, kind, *_wrapped_by(handler), *_wrapped_by(view))
    marked: list[Any] = [place for place in places if hasattr(place, "onceward_options")]
    return marked[0].onceward_options if marked else _ViewOptions()


def _wrapped_by(view: Any, depth: int = _DECORATORS_MAX) -> Iterator[FunctionType]:
    """The functions inside a decorator that does not copy their attributes, such as REST framework's `api_view`."""
    for cell in (depth and getattr(view, "__closure__", None)) or ():
        with contextlib.suppress(ValueError):  # An empty cell.
            if type(inner := cell.cell_contents) is FunctionType:
                yield inner
                yield from _wrapped_by(inner, depth - 1)


@dataclass
class _Call:
    """The state of one request with a key."""

    attempt: Attempt | None = None
    ambiguity: Ambiguity = field(default_factory=Ambiguity)
    error: Exception | None = None


class IdempotencyKey:
    """Runs POST and PATCH views once per user and Idempotency-Key. Put it last in MIDDLEWARE."""

    def __init__(self, get_response: Callable[[Any], Any]) -> None:
        names = list(settings.MIDDLEWARE)
        if _NAME in names and _CSRF in names[names.index(_NAME) :]:
            raise ImproperlyConfigured(f"{_NAME} must come after CsrfViewMiddleware: put it last in MIDDLEWARE")
        self._get_response = get_response
        self._memory = BodyMemory(setting("BODY_MEMORY") or BODY_MEMORY)

    def __call__(self, request: Any) -> Any:
        if request.method not in METHODS or "HTTP_IDEMPOTENCY_KEY" not in request.META or _is_guarded(request):
            return self._get_response(request)
        with self._memory.request() as reserve:
            try:
                read_body(request, reserve)
            except BadRequest as error:
                return _response_of(error.answer)
            call = request.onceward_call = _Call()
            request.META[GUARDED] = "true"
            outside = CURRENT.set(None)
            try:
                response = self._get_response(request)
            except BaseException:  # Django turns every Exception into a response.
                if call.attempt is not None:
                    call.attempt.end()
                    run_blocking(call.attempt._end_lease())
                raise
            finally:
                CURRENT.reset(outside)
                if call.attempt is not None:
                    call.attempt.end()
            if call.attempt is None:
                return response
            rejection = run_blocking(
                run_handler(call.attempt, lambda: result_of(_answer_of(response), call.error, call.ambiguity))
            )
            return response if rejection is None else _response_of(rejection)

    def process_view(self, request: Any, view: Any, args: Any, named: Any) -> Any:
        """Returns the replay or rejection, or None to run the view."""
        if request.method not in METHODS:
            return None
        chosen = _options_of(view, request.method.lower())
        call: _Call | None = getattr(request, "onceward_call", None)
        if call is None:
            return _response_of(missing_key().answer) if chosen.required and not _is_guarded(request) else None
        if call.attempt is not None:
            return None
        fingerprint = fingerprint_of(request)
        with_user = authenticated(request, view, args, named)
        if isinstance(with_user, HttpResponseBase):
            return with_user
        try:
            key = record_key([request.META["HTTP_IDEMPOTENCY_KEY"].encode()], scope_of(with_user))
        except BadRequest as error:
            return _response_of(error.answer)
        keyed = KeyedRequest(request.method, key, request.get_full_path(), fingerprint)
        started = run_blocking(admit(client(), keyed, chosen.options))
        if isinstance(started, Answer):
            return _response_of(started)
        call.attempt, call.ambiguity = started, chosen.ambiguity
        observe_errors(view, request.method)
        started._inner_calls = InnerCalls()
        started.keep_alive(lambda: None)
        CURRENT.set(started)
        return None

    def process_exception(self, request: Any, error: Exception) -> Any:
        """Notes a view's exception, and turns `NotRun` into 409, 422 or 503."""
        if hasattr(request, "onceward_call"):
            request.onceward_call.error = error
        elif _is_guarded(request):  # An outer middleware must not store a 409.
            return None
        return _response_of(refusal(error, is_inner=True)) if isinstance(error, NotRun) else None


def _is_guarded(request: Any) -> bool:
    return GUARDED in request.META or GUARDED in getattr(request, "scope", ())


def _answer_of(response: Any) -> Answer:
    headers = [(name.encode("latin-1"), value.encode("latin-1")) for name, value in response.items()]
    body = b"" if response.streaming else response.content
    return Answer(response.status_code, headers, body, response.streaming or len(body) > ANSWER_MAX)


def _response_of(answer: Answer) -> Any:
    response = HttpResponse(answer.body, status=answer.status)
    del response["Content-Type"]
    for name, value in answer.headers:
        response[name.decode("latin-1")] = value.decode("latin-1")
    return response
