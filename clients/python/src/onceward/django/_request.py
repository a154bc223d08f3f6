"""Reads the body, the fingerprint and the user of a Django request."""

from __future__ import annotations

import contextlib
import copy
import hashlib
import json
import sys
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured, RequestDataTooBig
from django.http import RawPostDataException, UnreadablePostError

from .._http.answers import fingerprint
from .._http.bodies import Reserve, declared_length, incomplete, too_long
from ._settings import setting

_FORMS = ("application/x-www-form-urlencoded", "multipart/form-data")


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
    if request.method == "POST" and request.content_type in _FORMS:
        fields = sorted(field for field in request.POST.lists() if field[0] != "csrfmiddlewaretoken")
        files = sorted((name, [_digest(file) for file in files]) for name, files in request.FILES.lists())
        content_type, body = request.content_type, json.dumps([fields, files]).encode()
    else:
        body = request.body
    return fingerprint(request.method, request.get_full_path().encode(), content_type.encode("latin-1"), body)


def _digest(file: Any) -> tuple[str, str]:
    digest = hashlib.sha256()
    for chunk in file.chunks():
        digest.update(chunk)
    file.seek(0)
    return file.name, digest.hexdigest()


def authenticated(request: Any, view: Any, args: Any, named: Any) -> Any:
    """The request with its user, or the response to a failed login.

    Django REST framework authenticates and checks CSRF inside the view, which a replay never reaches.
    """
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


def scope_of(request: Any) -> Any:
    """The owner of the request's key; None for an anonymous user."""
    if (scope := setting("SCOPE")) is not None:
        return scope(request)
    if not hasattr(request, "user"):
        raise ImproperlyConfigured('IdempotencyKey needs AuthenticationMiddleware, or a function in ONCEWARD["SCOPE"]')
    return getattr(request.user, "pk", None)
