"""Shared by the HTTP middlewares: keys, fingerprints, stored responses and rejections."""

from __future__ import annotations

import base64
import hashlib
import json
import math
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from email.message import Message
from http import HTTPStatus
from typing import Any, Literal
from uuid import UUID

from .._errors import NotRun, Outcome, Retryable
from .._results.values import Result

Ambiguous = Literal["hold", "store", "retry"]
"""What happens when a request ends with an exception or a status of 500 or above. Its outcome is then unknown.

`hold` blocks the key until an operator resolves it; it is the default, and the safe choice for payments.
`store` replays the response. `retry` lets a retry run the handler again.
"""
Headers = list[tuple[bytes, bytes]]

METHODS = ("POST", "PATCH")
FORMS = ("application/x-www-form-urlencoded", "multipart/form-data")
ANSWER_MAX = 1 << 20
"""The largest response body that is stored, in bytes. A larger one is sent, but cannot be replayed."""
_KEY = re.compile("[ -~]{1,255}")
_INVALID_KEY = "The Idempotency-Key must be 1 to 255 printable ASCII characters."
_MIN_BACKOFF = 0.001
"""The backoff after a retryable response, in seconds. It is minimal, because the client decides when to retry."""
_NOT_STORED = {
    *(b"authorization", b"connection", b"content-length", b"date", b"keep-alive", b"proxy-authenticate"),
    *(b"set-cookie", b"trailer", b"transfer-encoding", b"upgrade", b"www-authenticate"),
}
"""Headers that apply to only one response or one caller."""
_METADATA_MAX = 8 << 10
"""The sidecar's limit for metadata, in bytes. Above it, all metadata would be dropped, including the status."""
_PREFIX, _BASE64_PREFIX = "header:", "header-base64:"
_TITLES = {413: "Request Entity Too Large", 422: "Unprocessable Entity"}
"""The released titles of these problems. Python's own phrases for the two statuses differ."""


@dataclass
class Answer:
    """An HTTP response."""

    status: int
    headers: Headers = field(default_factory=list)
    """The names are in lower case."""
    body: bytes = b""
    streamed: bool = False
    """The body was streamed to the client or is too large, so it is not stored."""


class BadRequest(Exception):
    """The request cannot be guarded."""

    def __init__(self, status: HTTPStatus, detail: str) -> None:
        super().__init__(detail)
        self.answer = problem(status, detail)


def record_key(keys: list[bytes], scope: object) -> str:
    """Returns the record's key, prefixed with a hash of the scope, which may be a credential. Raises BadRequest."""
    if len(keys) != 1:
        raise missing_key()
    key = keys[0].decode("latin-1").strip(" \t")
    if len(key) > 1 and key[0] == key[-1] == '"':  # The IETF draft quotes the key. Unquoted, it is the same key.
        key = re.sub(r'\\(["\\])', r"\1", key[1:-1])
    if not _KEY.fullmatch(key):
        raise BadRequest(HTTPStatus.BAD_REQUEST, _INVALID_KEY)
    if isinstance(scope, (int, UUID)) and not isinstance(scope, bool):
        scope = str(scope)
    if not scope:
        raise BadRequest(HTTPStatus.BAD_REQUEST, "A request with an Idempotency-Key must identify its caller.")
    if not isinstance(scope, str):
        raise TypeError(f"scope returned a {type(scope).__name__}: return an id as a string, an integer or a UUID")
    return f"{hashlib.sha256(scope.encode()).hexdigest()[:32]}:{key}"


def missing_key() -> BadRequest:
    """For a request with no key, or with several."""
    return BadRequest(HTTPStatus.BAD_REQUEST, "Send exactly one Idempotency-Key header.")


def fingerprint(method: str, target: bytes, content_type: bytes, body: bytes) -> bytes:
    """Returns a digest of the request's method, target, content type and body."""
    if content_type[:10].lower() == b"multipart/":
        # A client chooses a new boundary each time it sends a form.
        header = Message()
        header["Content-Type"] = content_type.decode("latin-1")
        content_type = header.get_content_type().encode("latin-1")
        if boundary := header.get_boundary():
            body = body.replace(b"--" + boundary.encode("latin-1", "replace"), b"--")
    return hashlib.sha256(b"%s %s\n%s\n%s" % (method.encode(), target, content_type, body)).digest()


def form_body(
    fields: Iterable[tuple[str, list[str]]], files: Iterable[tuple[str, list[Any]]], name_of: Callable[[Any], Any]
) -> bytes:
    """Returns a replacement for the body of a parsed form, for its fingerprint."""

    def digest(file: Any) -> tuple[str, str]:
        content = hashlib.sha256()
        file.seek(0)
        while chunk := file.read(1 << 16):
            content.update(chunk)
        file.seek(0)
        return name_of(file), content.hexdigest()

    return json.dumps([sorted(fields), sorted((name, list(map(digest, given))) for name, given in files)]).encode()


def to_result(answer: Answer, ambiguous: Ambiguous) -> Result:
    """Converts a response to the result to store. Raises if it may be retried, or if its outcome is unknown."""
    status = answer.status
    failed = f"the application responded with {status}"
    if status >= 500 and ambiguous == "retry":
        raise Retryable(failed, after=_MIN_BACKOFF)
    if status >= 500 and ambiguous == "hold":
        raise Held(failed)
    metadata = {"status": str(status)}
    if answer.streamed:
        metadata["streamed"] = "true"
    values: dict[bytes, list[bytes]] = {}
    for name, value in answer.headers:
        if name.lower() not in _NOT_STORED:
            values.setdefault(name.lower(), []).append(value)
    for name, lines in values.items():
        joined = b"\n".join(lines)
        try:
            metadata[_PREFIX + name.decode("latin-1")] = joined.decode()
        except UnicodeDecodeError:
            metadata[_BASE64_PREFIX + name.decode("latin-1")] = base64.b64encode(joined).decode()
    _leave_out_longest(metadata)
    content_type = next(iter(values.get(b"content-type", [])), b"").decode("utf-8", "replace")
    return Result(b"" if answer.streamed else answer.body, content_type, metadata)


def _leave_out_longest(metadata: dict[str, str]) -> None:
    """Removes the longest headers until the others fit into a record."""
    sizes = {name: len(name.encode()) + len(text.encode()) for name, text in metadata.items()}
    size = sum(sizes.values())
    for name in sorted(sizes, key=sizes.__getitem__, reverse=True):
        if size > _METADATA_MAX and name.startswith("header"):
            size -= sizes[name]
            del metadata[name]


class Held(Exception):
    """Leaves the outcome unknown. Its message is stored for operators, so it must not quote the application."""


def of_result(stored: Result) -> Answer:
    """Converts a stored result to the response of a replay."""
    status = stored.metadata.get("status", "200" if stored.body else "")  # An operator's result may have only a body.
    if not status.isdecimal() or "streamed" in stored.metadata:
        return refusal(NotRun(Outcome.RESULT_GONE))
    headers: Headers = []
    for name, text in stored.metadata.items():
        if name.startswith(_PREFIX):
            headers += _lines(name[len(_PREFIX) :], text.encode())
        elif name.startswith(_BASE64_PREFIX):
            headers += _lines(name[len(_BASE64_PREFIX) :], base64.b64decode(text))
    if all(name.lower() != b"content-type" for name, _ in headers) and re.fullmatch("[ -~]+", stored.content_type):
        headers.append((b"content-type", stored.content_type.encode()))
    return complete(Answer(int(status), [*headers, (b"idempotent-replayed", b"true")], stored.body))


def _lines(name: str, joined: bytes) -> Iterable[tuple[bytes, bytes]]:
    return ((name.encode("latin-1"), value) for value in joined.split(b"\n"))


def complete(answer: Answer) -> Answer:
    """Adds Content-Length if the status allows it."""
    if answer.status >= 200 and answer.status not in (204, 304):
        answer.headers.append((b"content-length", b"%d" % len(answer.body)))
    return answer


def refusal(error: NotRun, *, is_inner: bool = False) -> Answer:
    """Converts `NotRun` to an error response. `is_inner`: it came from a call inside a handler that has started."""
    status, retry = HTTPStatus.CONFLICT, error.retry_after
    detail = "The first request with this key has no response that can be replayed."
    if error.outcome in (Outcome.IN_PROGRESS, Outcome.BACKING_OFF):
        detail, retry = "The first request with this key is still in progress. Retry later.", max(retry, 1)
    elif error.outcome == Outcome.UNRESOLVED or error._leaves_outer_unfinished:
        detail = "The outcome of the first request with this key is unknown. Contact the service's operator."
        retry = 0
    elif error.outcome == Outcome.RESULT_GONE:
        detail = "The request was already executed, but its response was not stored."
    elif error.outcome == Outcome.FAILED:
        detail = "The first request with this key failed permanently. Use a new key to try again."
    elif error.outcome == Outcome.MISMATCH:
        status, detail = HTTPStatus.UNPROCESSABLE_ENTITY, "The key was used for another request."
    elif error.outcome == Outcome.REFUSED:
        status, detail = HTTPStatus.INTERNAL_SERVER_ERROR, "The service's idempotency options are invalid."
    elif error.outcome in (Outcome.NO_ANSWER, Outcome.DENIED, Outcome.INBOX_FULL):
        cause = "The idempotency check is unavailable." if is_inner else "The request was not executed."
        status, detail = HTTPStatus.SERVICE_UNAVAILABLE, f"{cause} Retry with the same key."
        retry = max(retry, 1)
    answer = problem(status, detail)
    if retry > 0:
        answer.headers.append((b"retry-after", b"%d" % math.ceil(retry)))
    return answer


def problem(status: HTTPStatus, detail: str) -> Answer:
    """Returns an RFC 9457 problem response."""
    body = json.dumps({"title": _TITLES.get(status, status.phrase), "status": status, "detail": detail}).encode()
    return complete(Answer(status, [(b"content-type", b"application/problem+json")], body))
