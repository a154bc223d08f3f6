"""Recognizes the HTTP responses that an effect received from another service, as opposed to those that it built."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

_CONTROL_FLOW = {
    *(f"{package}.HTTPException" for package in ("starlette", "werkzeug", "aiohttp", "litestar")),
    *(f"django.{name}" for name in ("Http404", "PermissionDenied", "BadRequest", "SuspiciousOperation")),
    "rest_framework.APIException",
    "celery.TaskPredicate",
    "onceward._Failure",
}
"""Exceptions that a framework turns into a response or a retry, and must therefore see unwrapped."""


def is_control_flow(error: BaseException) -> bool:
    """Whether a framework provides this exception for a handler to choose its response or a retry."""
    return any(f"{kind.__module__.partition('.')[0]}.{kind.__name__}" in _CONTROL_FLOW for kind in type(error).__mro__)


def failed_status_of(value: Any) -> int | None:
    """The status of a received response that reports a failure, also in a list or tuple. None for any other value."""
    if type(value) in (list, tuple) and any(hasattr(kind, "close") for kind in set(map(type, value))):
        return next(filter(None, map(failed_status_of, value)), None)
    # This excludes data and mocks by their class, because reading a model's attribute can run a query.
    if not hasattr(type(value), "close"):
        return None
    with suppress(Exception):  # A property of the application's own result, or of a response that was never sent.
        if _is_received(value) and (status := _status_of(value)) and status >= 400:
            return status
    return None


def received_status_of(error: BaseException | None) -> int | None:
    """The status of the received response that an SDK's error holds. None for an error that the handler built."""
    if error is None or is_control_flow(error):
        return None
    for is_nested in (True, False):
        with suppress(Exception):  # Most errors have no response or no headers.
            holder: Any = getattr(error, "response", None) if is_nested else error
            # HTTP requires a server to date every 4xx, and an application leaves that header to its own server.
            if any(name.lower() == "date" for name in holder.headers) or _is_received(holder):
                return _status_of(holder) or _status_of(error)
    with suppress(Exception):  # A parsed response keeps its status and headers as metadata.
        metadata = vars(error)["response"]["ResponseMetadata"]
        if "date" in metadata["HTTPHeaders"]:
            return int(metadata["HTTPStatusCode"])
    return None


def _status_of(holder: object) -> int | None:
    statuses = (getattr(holder, name, None) for name in ("status_code", "http_status", "status"))
    return next((status for status in statuses if isinstance(status, int)), None)


def _is_received(response: Any) -> bool:
    """Whether the response has the protocol version of a status line. A proxy's 5xx may lack a Date header."""
    if type(response.headers) is dict or not hasattr(response.headers, "get"):
        return False
    version = getattr(getattr(response, "raw", response), "version", None)
    return bool(version) or "http_version" in getattr(response, "extensions", ())
