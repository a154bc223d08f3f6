"""Limits on the request bodies that a middleware holds in memory."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from http import HTTPStatus

from .answers import BadRequest

BODY_MAX = 10 << 20
"""The longest request that is guarded, in bytes: it is read before the application runs."""
BODY_MEMORY = 32 << 20
"""The default total for all bodies of one middleware, in bytes."""
BODY_TIMEOUT = 30.0
"""The default for the longest pause in a body, in seconds."""
Reserve = Callable[[int], None]


class BodyMemory:
    """Counts the bytes of the requests in progress."""

    def __init__(self, total: int) -> None:
        self._free = max(total, BODY_MAX)
        self._lock = threading.Lock()

    @contextlib.contextmanager
    def request(self) -> Iterator[Reserve]:
        """Yields a function that reserves more bytes until the block ends, or raises BadRequest."""
        held = 0

        def reserve(size: int) -> None:
            nonlocal held
            if held + size > BODY_MAX:
                raise too_long()
            with self._lock:
                if size > self._free:
                    error = BadRequest(HTTPStatus.SERVICE_UNAVAILABLE, "Too many large requests. Retry later.")
                    error.answer.headers.append((b"retry-after", b"1"))
                    raise error
                self._free -= size
            held += size

        try:
            yield reserve
        finally:
            with self._lock:
                self._free += held


def declared_length(header: str | None) -> int | None:
    """Parses Content-Length. Raises BadRequest."""
    if not header:
        return None
    if not header.strip().isdecimal():
        raise BadRequest(HTTPStatus.BAD_REQUEST, "Content-Length must be a non-negative integer.")
    if len(header) > 20 or int(header) > BODY_MAX:
        raise too_long()
    return int(header)


def too_long(limit: int = BODY_MAX) -> BadRequest:
    """For a request whose body is over the limit."""
    return BadRequest(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"The request body exceeds the limit of {limit} bytes.")


def incomplete(timed_out: bool = False) -> BadRequest:
    """For a body that ended early or stalled."""
    status = HTTPStatus.REQUEST_TIMEOUT if timed_out else HTTPStatus.BAD_REQUEST
    return BadRequest(status, "The request body did not arrive completely. Retry with the same key.")
