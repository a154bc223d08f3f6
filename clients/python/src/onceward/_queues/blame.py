"""Distinguishes a bad message from a failure of a service that is needed to read it, such as a schema registry."""

from __future__ import annotations

import errno
import re
import struct
import zlib
from http import HTTPStatus
from typing import Literal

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
_NETWORK_PACKAGE = re.compile(r"socket|ssl|http|urllib3|(httpcore|httpx)\d*")
"""For failures without a failed system call. The error of any other library is still retried for a while."""
_DATA_TYPES = (
    *(ValueError, TypeError, LookupError, AttributeError, ArithmeticError, AssertionError, SyntaxError),
    *(EOFError, StopIteration, RecursionError, struct.error, zlib.error),
)
_DATA_CLASS = re.compile("[Ss]erializ|Decod|Pars|Malformed|Valid|Unpickl|Unpack|Bad.*File")
"""How parsers and validators name their exceptions."""


def blame_for(error: BaseException) -> Literal["message", "service", "unclear"]:
    """What has caused an error. The message is blamed only if the error and all its causes point to it."""
    cause: BaseException | None = error
    is_data = True
    for _ in range(_CAUSES_MAX):
        if cause is None:
            break
        if isinstance(cause, Fatal):
            return "message"
        if (status := _status_of(cause)) is not None:
            is_outage = status >= HTTPStatus.INTERNAL_SERVER_ERROR or status in _TRANSIENT_STATUSES
            return "service" if is_outage else "message"
        if (
            isinstance(cause, (Retryable, ConnectionError, TimeoutError))
            or (isinstance(cause, OSError) and cause.errno in _NETWORK_ERRNOS)
            or _NETWORK_PACKAGE.fullmatch(type(cause).__module__.partition(".")[0])
        ):
            return "service"
        is_data = is_data and _is_data_error(cause)
        cause = cause.__cause__ or cause.__context__
    return "message" if is_data else "unclear"


def _is_data_error(error: BaseException) -> bool:
    return isinstance(error, _DATA_TYPES) or any(_DATA_CLASS.search(kind.__name__) for kind in type(error).__mro__)


def _status_of(error: BaseException) -> int | None:
    holders = (error, getattr(error, "response", None))
    values = (getattr(holder, name, None) for holder in holders for name in _STATUS_FIELDS)
    return next((value for value in values if isinstance(value, int) and 400 <= value < 600), None)
