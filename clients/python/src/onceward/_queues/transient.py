"""Distinguishes a bad message from a failure of a service that is needed to read it, such as a schema registry."""

from __future__ import annotations

import errno
from http import HTTPStatus

from .._errors import Fatal, Retryable

_CAUSES_MAX = 20
_STATUS_FIELDS = ("http_status_code", "status_code", "status")
_TRANSIENT_STATUSES = (
    HTTPStatus.UNAUTHORIZED,
    HTTPStatus.FORBIDDEN,
    HTTPStatus.PROXY_AUTHENTICATION_REQUIRED,
    HTTPStatus.REQUEST_TIMEOUT,
    HTTPStatus.TOO_MANY_REQUESTS,
)
"""Like a 5xx status, these would be the response for any other message too."""
_NETWORK_ERRNOS = (errno.ENETDOWN, errno.ENETUNREACH, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.EADDRNOTAVAIL)
_NETWORK_PACKAGES = ("socket", "ssl", "http", "httpcore", "httpx", "urllib3")
"""For failures without a failed system call, such as a truncated response. Other HTTP clients build on these."""


def is_transient(error: BaseException) -> bool:
    """Whether the error, or one of its causes, is a failure in transport or on a server."""
    cause: BaseException | None = error
    for _ in range(_CAUSES_MAX):
        if cause is None or isinstance(cause, Fatal):
            break
        if (status := _status_of(cause)) is not None:
            return status >= HTTPStatus.INTERNAL_SERVER_ERROR or status in _TRANSIENT_STATUSES
        if (
            isinstance(cause, (Retryable, ConnectionError, TimeoutError))
            or (isinstance(cause, OSError) and cause.errno in _NETWORK_ERRNOS)
            or type(cause).__module__.partition(".")[0] in _NETWORK_PACKAGES
        ):
            return True
        cause = cause.__cause__ or cause.__context__
    return False


def _status_of(error: BaseException) -> int | None:
    holders = (error, getattr(error, "response", None))
    values = (getattr(holder, name, None) for holder in holders for name in _STATUS_FIELDS)
    return next((value for value in values if isinstance(value, int) and 400 <= value < 600), None)
