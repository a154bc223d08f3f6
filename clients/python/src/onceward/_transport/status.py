"""What an error status of the sidecar, or of whatever is on the way to it, means for the caller."""

from __future__ import annotations

import re
from collections.abc import Iterable

import grpc
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.message import DecodeError, Message
from google.rpc import error_details_pb2, status_pb2

from .._errors import KEY_MISSING, STORE_OUTAGE, Outcome

_CODES = {code.value[0]: code for code in grpc.StatusCode}
_UNTRUSTED = re.compile("CERTIFICATE_VERIFY_FAILED|Hostname Verification|is not in peer certificate")
"""gRPC reports a failed handshake only as text."""
_NO_CONNECTION = re.compile("failed to connect to all addresses|DNS resolution failed|errors resolving")


class CallError(Exception):
    """A call without an answer, or with an error for one."""

    def __init__(self, code: grpc.StatusCode, message: str, details: Iterable[AnyMessage] = ()) -> None:
        super().__init__(f"{code.name}: {message}")
        self.code = code
        details = list(details)
        self.info = _find(error_details_pb2.ErrorInfo, details)
        retry = _find(error_details_pb2.RetryInfo, details)
        self.retry_delay = retry.retry_delay.ToTimedelta().total_seconds() if retry else 0.0
        self._may_retry = retry is not None
        request = _find(error_details_pb2.BadRequest, details)
        self.problems = [f"{bad.field} {bad.description}" for bad in request.field_violations] if request else []

    @property
    def is_retryable(self) -> bool:
        """Whether a retry may help: the sidecar was unavailable or overloaded, or the call did not reach it."""
        if self.code in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
            return True
        if self.code is grpc.StatusCode.RESOURCE_EXHAUSTED:
            return self._may_retry and not self._is_inbox_full
        # Proxies report a broken connection with these codes. The sidecar's own errors have a reason.
        broken = (grpc.StatusCode.INTERNAL, grpc.StatusCode.CANCELLED, grpc.StatusCode.UNKNOWN)
        return self.code in broken and self.info is None

    @property
    def is_unsent(self) -> bool:
        """Whether the call certainly did not reach the sidecar."""
        return self.code is grpc.StatusCode.UNAVAILABLE and self.info is None and bool(_NO_CONNECTION.search(str(self)))

    @property
    def is_unauthenticated(self) -> bool:
        """Whether the sidecar rejected the caller's credentials. It has executed nothing then."""
        return self.code is grpc.StatusCode.UNAUTHENTICATED

    @property
    def _is_inbox_full(self) -> bool:
        return self.info is not None and self.info.reason == "INBOX_FULL"

    @property
    def handshake_advice(self) -> str:
        """How to fix a TLS handshake that waiting does not fix. Empty for any other error."""
        if self.code is not grpc.StatusCode.UNAVAILABLE:
            return ""
        if "WRONG_VERSION_NUMBER" in str(self):
            return "the sidecar does not use TLS: remove https:// from the address, or set its ONCEWARD_TLS_CERTIFICATE"
        if _UNTRUSTED.search(str(self)):
            return (
                "the sidecar's TLS certificate is not trusted: check its expiry, its host names and ONCEWARD_CALLER_CA"
            )
        return ""

    @property
    def outcome(self) -> Outcome:
        """Whether the call was wrong, was denied or found no answer."""
        if self.is_unauthenticated or self.code is grpc.StatusCode.PERMISSION_DENIED:
            return Outcome.DENIED
        if self._is_inbox_full:
            return Outcome.INBOX_FULL
        wrong = self.code in (grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.RESOURCE_EXHAUSTED)
        return Outcome.REFUSED if self.problems or (wrong and not self.is_retryable) else Outcome.NO_ANSWER

    def reason(self, address: str) -> str:
        """What to mend, for a call to that address."""
        if self.problems:
            return "; ".join(self.problems)
        if self.handshake_advice:
            return f"cannot connect to {address}: {self.handshake_advice} ({self})"
        if self.code is grpc.StatusCode.UNAVAILABLE and self.info is None:
            return f"cannot reach a sidecar at {address}: run `onceward serve`, or set ONCEWARD_ADDRESS ({self})"
        if self.info is not None and self.info.reason in ("STORE_UNAVAILABLE", "SHARD_TABLE_CHANGED"):
            return f"{STORE_OUTAGE}: {self}"
        if self.info is not None and self.info.reason == "KEY_MISSING":
            return f"{KEY_MISSING}: {self}"
        return str(self)


def _find[Detail: Message](kind: type[Detail], details: Iterable[AnyMessage]) -> Detail | None:
    for detail in details:
        found = kind()
        if detail.Unpack(found):
            return found
    return None


class ClosedError(CallError):
    """The client was closed, so no retry of the call can succeed."""

    def __init__(self, text: str = "the client was closed before its effects finished") -> None:
        super().__init__(grpc.StatusCode.FAILED_PRECONDITION, text)


def error_of(status: status_pb2.Status) -> CallError:
    """The error that an answer on a stream holds."""
    return CallError(_CODES.get(status.code, grpc.StatusCode.UNKNOWN), status.message, status.details)


def error_of_call(error: grpc.RpcError) -> CallError:
    """The error that gRPC raises, with the details that the sidecar gave."""
    call: grpc.Call = error  # type: ignore[assignment]  # gRPC raises nothing else, and does not say so.
    for name, value in call.trailing_metadata() or ():
        if name == "grpc-status-details-bin" and isinstance(value, bytes):
            try:
                return error_of(status_pb2.Status.FromString(value))
            except DecodeError:
                break
    return CallError(call.code(), call.details() or "")
