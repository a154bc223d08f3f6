"""One call of a guarded method, and the context that its handler sees."""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, Literal

import grpc
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.duration_pb2 import Duration
from google.protobuf.message import Message
from google.rpc import error_details_pb2, status_pb2

from ._attempt import attempt
from ._errors import HeldCall, NotRun, Outcome, Retryable, is_of_other_part, without_backoff
from ._options import Options
from ._results.values import Result

Ambiguous = Literal["hold", "store", "retry"]
"""What happens when a handler returns an error that leaves its outcome unknown, such as INTERNAL.

`hold` blocks the key until an operator resolves it; it is the default, and the safe choice for payments.
`store` replays the error. `retry` lets a retry run the handler again.
"""

_KEY_MAX = 479
"""The maximum length of an idempotency key, in bytes: the sidecar's limit of 512, minus the scope prefix."""
_MIN_BACKOFF = 0.001
"""The backoff after a retryable status, in seconds. It is minimal, because the client decides when to retry."""
_DETAILS = "grpc-status-details-bin"
_TEMPORARY = (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.ABORTED, grpc.StatusCode.RESOURCE_EXHAUSTED)
"""These codes invite a retry, so they cannot be stored. They do not prove that nothing has happened."""
_AMBIGUOUS = (
    *(grpc.StatusCode.CANCELLED, grpc.StatusCode.UNKNOWN, grpc.StatusCode.DEADLINE_EXCEEDED),
    *(grpc.StatusCode.INTERNAL, grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DATA_LOSS),
)
_REFUSALS = {
    Outcome.MISMATCH: grpc.StatusCode.INVALID_ARGUMENT,
    Outcome.IN_PROGRESS: grpc.StatusCode.ABORTED,
    Outcome.BACKING_OFF: grpc.StatusCode.ABORTED,
    Outcome.REFUSED: grpc.StatusCode.INTERNAL,
    Outcome.NO_ANSWER: grpc.StatusCode.UNAVAILABLE,
}
_CODES = {code.value[0]: code for code in grpc.StatusCode}


@dataclass(frozen=True)
class Method:
    """Configures the guard for one method."""

    key: Callable[[Any], str]
    """Extracts the idempotency key from a request."""
    fingerprint: Callable[[Any], Any] | None = None
    """Returns the fingerprint. Set it if a field such as a timestamp changes between retries. Default: the request."""
    ambiguous: Ambiguous = "hold"
    retry_on: Collection[grpc.StatusCode] = ()
    """Codes that the method sends only if nothing has happened, so a retry runs the handler again. Default: none."""

    def __post_init__(self) -> None:
        codes = "error codes, such as grpc.StatusCode.RESOURCE_EXHAUSTED"
        if isinstance(self.retry_on, (str, bytes)) or not isinstance(self.retry_on, Collection):
            raise TypeError(f"retry_on must be a list of {codes}, but is {self.retry_on!r}")
        for code in self.retry_on:
            if not isinstance(code, grpc.StatusCode) or code is grpc.StatusCode.OK:
                raise ValueError(f"retry_on must list {codes}, but has {code!r}")


@dataclass
class _Failure(Exception):
    """An error status."""

    code: grpc.StatusCode
    text: str
    trailing: tuple[tuple[str, str | bytes], ...] = ()


class GuardedCall:
    """One call. It replaces the handler's context, because gRPC's own would send an error before it is stored."""

    def __init__(self, method: Method, handler: Any, request: Any, context: Any) -> None:
        self.request = request
        self.response: Any = None
        self.failure: _Failure | None = None
        self.has_run = False
        self._method = method
        self._serialize: Callable[[Any], bytes] = handler.response_serializer or bytes
        self._context = context
        self._body: bytes | None = None
        self._code = grpc.StatusCode.OK
        self._text = ""
        self._handled: BaseException | None = None
        """The exception that the handler was handling when it chose its status."""
        self._trailing: tuple[tuple[str, str | bytes], ...] = ()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._context, name)

    def abort(self, code: grpc.StatusCode, details: str = "", trailing_metadata: Any = ()) -> Any:
        """Ends the call with an error. It raises immediately, so it also works if the handler awaits it."""
        self._handled = sys.exception()
        raise _Failure(code, details, tuple(trailing_metadata) or self._trailing)

    def abort_with_status(self, status: Any) -> Any:
        """Ends the call with an error and its details."""
        self._handled = sys.exception()
        raise _Failure(status.code, status.details, tuple(status.trailing_metadata or ()))

    def set_code(self, code: grpc.StatusCode) -> None:
        """Sets the status that the call ends with when the handler returns."""
        self._handled = sys.exception()
        self._code = code if isinstance(code, grpc.StatusCode) else _CODES.get(code, grpc.StatusCode.UNKNOWN)

    def set_details(self, details: str) -> None:
        """Sets the message of that status."""
        self._text = details

    def code(self) -> grpc.StatusCode:
        """The code passed to `set_code`."""
        return self._code

    def details(self) -> str:
        """The message passed to `set_details`."""
        return self._text

    def set_trailing_metadata(self, trailing_metadata: Any) -> None:
        """Sets the metadata that is sent after the response."""
        self._trailing = tuple(trailing_metadata)
        self._context.set_trailing_metadata(self._trailing)

    def key_of(self, owner: str) -> str:
        """Returns the record's key, prefixed with a hash of the owner, which may be a credential. Raises `NotRun`."""
        key = self._method.key(self.request)
        if not key or not owner:
            text = "the call needs an idempotency key and a caller identity"
            self.failure = _Failure(grpc.StatusCode.INVALID_ARGUMENT, text)
        elif (size := len(key.encode())) > _KEY_MAX:
            text = f"the idempotency key has {size} bytes, and may have {_KEY_MAX}: use a hash of it"
            self.failure = _Failure(grpc.StatusCode.INVALID_ARGUMENT, text)
        if self.failure is not None:
            raise NotRun(Outcome.REFUSED)
        return f"{hashlib.sha256(owner.encode()).hexdigest()[:32]}:{key}"

    def options(self, given: Options, **others: Any) -> Options:
        """Returns the options of `once`. The application's options override the guard's."""
        fingerprint = self._method.fingerprint
        if fingerprint is not None:
            value = fingerprint(self.request)
        elif isinstance(self.request, Message):
            value = self.request.SerializeToString(deterministic=True)
        else:
            value = self.request
        options: Options = {"fingerprint": value, **others, **given}  # type: ignore[typeddict-item]
        return options

    def fail(self, error: Exception) -> None:
        """Converts the handler's exception to the status that the caller gets."""
        if isinstance(error, _Failure):
            self.failure = error
        else:
            self.failure = _Failure(grpc.StatusCode.UNKNOWN, f"Unexpected {type(error)}: {error}")
            self.failure.__cause__ = self._handled = error

    def result(self) -> Result:
        """Returns the result to store. Raises if the call may be retried, or if its outcome is unknown."""
        if self.failure is None and self._code is not grpc.StatusCode.OK:
            self.failure = _Failure(self._code, self._text, self._trailing)
        failure = self.failure
        if failure is None:
            self._body = body = self._serialize(self.response)
            return _result(body, self.response)
        attempt()._transactions.allow_rollback()
        if mark := attempt()._parts.own_mark(failure.__cause__):
            attempt()._parts.end_with(mark)
            raise without_backoff(mark)
        is_listed = failure.code in self._method.retry_on
        is_copied = self._is_copied(failure, is_listed)
        # The status may be due to an inner call or a database failure, and must not be stored.
        has_failed = failure.code not in _AMBIGUOUS and bool(attempt()._transactions.failed_rows)
        is_doubtful = is_copied or failure.code in _TEMPORARY or has_failed or bool(attempt()._parts.blocked)
        is_ambiguous = is_doubtful or failure.code in _AMBIGUOUS
        if (is_listed and not is_copied) or (is_ambiguous and self._method.ambiguous == "retry"):
            raise Retryable(failure.text, after=_MIN_BACKOFF)
        if is_doubtful or (is_ambiguous and self._method.ambiguous == "hold"):
            raise HeldCall(failure.code.name) from failure.__cause__
        status = status_pb2.Status(code=failure.code.value[0], message=failure.text)
        for name, value in failure.trailing:
            if name == _DETAILS and isinstance(value, bytes):
                status.MergeFromString(value)
        return _result(status.SerializeToString(), status)

    def _is_copied(self, failure: _Failure, is_listed: bool) -> bool:
        """Whether the status seems to describe another call, whose error the handler has raised or was handling.

        With its own message, the handler has chosen the status. That is enough to store it, but not to free the key.
        """
        error: Any = self._handled
        if is_listed and (failure.__cause__ is not None or is_of_other_part(error)):
            return True
        if not isinstance(error, grpc.RpcError) or not hasattr(error, "details"):
            return False
        return error.code() is failure.code and (is_listed or failure.text in (error.details(), str(error)))

    def answer(self) -> bytes:
        """The serialized response."""
        return self._body if self._body is not None else self._serialize(self.response)

    def replay(self, stored: Result) -> None:
        """Uses a stored result as the response."""
        kind = stored.metadata.get("message")
        if kind is None:
            self.refuse(NotRun(Outcome.RESULT_GONE))
        elif kind == status_pb2.Status.DESCRIPTOR.full_name:
            status = status_pb2.Status.FromString(stored.body)
            trailing = ((_DETAILS, stored.body),) if status.details else ()
            self.failure = _Failure(_CODES.get(status.code, grpc.StatusCode.UNKNOWN), status.message, trailing)
        else:
            self._body = stored.body

    def reject(self, error: NotRun) -> None:
        """Handles `NotRun` from `once`. Only a MISMATCH of the effect row replaces the response of a handler."""
        if self.has_run and error.outcome is Outcome.MISMATCH:
            self.failure = None
        elif self.has_run:
            return
        self.refuse(error)

    def refuse(self, error: NotRun) -> None:
        """Converts `NotRun` to an error status, unless the call already has one."""
        if self.failure is not None:
            return
        if error.outcome is Outcome.DENIED:  # Hide the service's own access error. The client has logged it.
            error = NotRun(Outcome.NO_ANSWER)
        code = _REFUSALS.get(error.outcome, grpc.StatusCode.FAILED_PRECONDITION)
        trailing: tuple[tuple[str, str | bytes], ...] = ()
        if error.retry_after > 0:
            delay = Duration()
            delay.FromMilliseconds(round(error.retry_after * 1000))
            detail = AnyMessage()
            detail.Pack(error_details_pb2.RetryInfo(retry_delay=delay))
            status = status_pb2.Status(code=code.value[0], message=str(error), details=[detail])
            trailing = ((_DETAILS, status.SerializeToString()),)
        self.failure = _Failure(code, str(error), trailing)


def _result(body: bytes, message: Any) -> Result:
    kind = message.DESCRIPTOR.full_name if isinstance(message, Message) else ""
    return Result(body, "application/protobuf", {"message": kind})
