"""Reads the body, the fingerprint and the user of a Django request."""

from __future__ import annotations

import contextlib
import copy
import inspect
import sys
from typing import Any

from asgiref.sync import async_to_sync
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured, RequestDataTooBig
from django.http import RawPostDataException, UnreadablePostError

from .._db.drivers import now
from .._http.answers import FORMS, fingerprint, form_body
from .._http.bodies import Reserve, declared_length, incomplete, too_long
from ._settings import setting


def read_body(request: Any, reserve: Reserve) -> None:
    """Loads `request.body` before the CSRF check can consume it. Raises BadRequest."""
    length = declared_length(request.META.get("CONTENT_LENGTH")) or 0
    reserve(length)
    try:
        with contextlib.suppress(RawPostDataException):  # An earlier middleware has parsed the form.
            if len(request.body) < length:
                raise incomplete()
            reserve(len(request.body) - length)
    except RequestDataTooBig:
        raise too_long(settings.DATA_UPLOAD_MAX_MEMORY_SIZE) from None
    except UnreadablePostError as error:
        raise incomplete(isinstance(error.__cause__, TimeoutError)) from None


def fingerprint_of(request: Any) -> bytes:
    """The fingerprint of the WSGI and ASGI middlewares, except that a form counts without its changing CSRF token."""
    content_type = request.META.get("CONTENT_TYPE", "")
    if request.method == "POST" and request.content_type in FORMS:
        fields = (field for field in request.POST.lists() if field[0] != "csrfmiddlewaretoken")
        content_type, body = request.content_type, form_body(fields, request.FILES.lists(), lambda file: file.name)
    else:
        body = request.body
    return fingerprint(request.method, request.get_full_path().encode(), content_type.encode("latin-1"), body)


def authenticated(request: Any, view: Any, args: Any, named: Any) -> Any:
    """The request with its user, or the response to a failed login.

    REST framework and Django Ninja authenticate and check CSRF inside the view, which a replay never reaches.
    """
    if (operation := ninja_operation(view, request.method)) is not None and operation.auth_callbacks:
        return _authenticated_by_ninja(request, operation)
    views = sys.modules.get("rest_framework.views")
    if views is None or not issubclass(getattr(view, "cls", object), views.APIView):
        return request
    api = view.cls(**view.initkwargs)
    api.action_map = getattr(view, "actions", {})
    api.setup(request, *args, **named)
    api.headers = api.default_response_headers
    api.format_kwarg = api.get_format_suffix(**named)
    api.request = api.initialize_request(copy.copy(request), *args, **named)  # It overwrites the request's user.
    try:
        if not getattr(api.request.user, "is_authenticated", False):
            api.check_permissions(api.request)
    except Exception as error:
        return api.finalize_response(api.request, api.handle_exception(error))
    return api.request


def ninja_operation(view: Any, method: str) -> Any:
    """The Django Ninja operation that the view runs for this method, or None."""
    if (module := sys.modules.get("ninja.operation")) is None:
        return None
    view = inspect.unwrap(view)
    owners: list[Any] = [getattr(view, "__self__", None)]
    if getattr(view, "__module__", None) == module.__name__ and inspect.isfunction(view):
        owners += inspect.getclosurevars(view).nonlocals.values()
    operations = (found for owner in owners if isinstance(owner, module.PathView) for found in owner.operations)
    return next((operation for operation in operations if method in operation.methods), None)


def _authenticated_by_ninja(request: Any, operation: Any) -> Any:
    trial = copy.copy(request)
    try:
        for authenticate in operation.auth_callbacks:
            trial.auth = authenticate(trial)
            if inspect.isawaitable(trial.auth):
                trial.auth = async_to_sync(now)(trial.auth)
            if trial.auth:
                return trial
        raise sys.modules["ninja.errors"].AuthenticationError
    except Exception as error:
        if operation.csrf_exempt and getattr(getattr(request, "user", None), "pk", None) is not None:
            return request  # Only the view itself can skip the CSRF check of a session.
        return operation.api.on_exception(request, error)


def scope_of(request: Any) -> Any:
    """The owner of the request's key; None for an anonymous user."""
    if (scope := setting("SCOPE")) is not None:
        return scope(request)
    auth: Any = vars(request).get("auth")  # Set by Django Ninja. REST framework's `auth` is a property for the token.
    if (pk := getattr(auth, "pk", None)) is not None:
        label = auth._meta.concrete_model._meta.label if hasattr(auth, "_meta") else auth.__class__.__qualname__
        return pk if label == settings.AUTH_USER_MODEL else f"{label}:{pk}"  # Two models may have the same pk.
    if auth and getattr(getattr(request, "user", None), "pk", None) is None:
        raise ImproperlyConfigured(
            f"request.auth is a {type(auth).__name__}, which has no pk: return a model from your authentication, "
            'or set ONCEWARD["SCOPE"] to a function that returns the id of the caller'
        )
    if not hasattr(request, "user"):
        raise ImproperlyConfigured('IdempotencyKey needs AuthenticationMiddleware, or a function in ONCEWARD["SCOPE"]')
    return getattr(request.user, "pk", None)
