"""Decides the calls of a test client as a sidecar does, in memory."""

from __future__ import annotations

import hashlib
import re
import threading
from copy import deepcopy
from dataclasses import dataclass, field
from time import time_ns
from typing import TYPE_CHECKING, Any

import grpc

from ._attempt import _CAUSE_PREFIX
from ._options import REPEATABLE_WINDOW_MS
from ._retry_window import window_ms
from ._transport.status import CallError, ClosedError
from ._version import CLIENT_VERSION
from .v1.idempotency_pb2 import (
    BeginRequest,
    BeginResponse,
    CheckpointRequest,
    CheckpointResponse,
    CompleteRequest,
    CompleteResponse,
    GetRequest,
    GetResponse,
    ReleaseRequest,
    ReleaseResponse,
    RenewRequest,
    RenewResponse,
    SessionRequest,
    SessionResponse,
)
from .v1.inbox_pb2 import EnqueueRequest, EnqueueResponse
from .v1.types_pb2 import Attempt, Fingerprint, Record, RecordAddress, Result

if TYPE_CHECKING:
    from google.protobuf.message import Message

# The sidecar's defaults and limits.
_LEASE_MS = 30_000
_RESULT_MS = 86_400_000
_TOMBSTONE_MS = 7 * _RESULT_MS
_INNER_RESULT_MS = 90 * _RESULT_MS
_RESTART_MS = 7 * _RESULT_MS
_RETRYABLE_MS = 30 * _RESULT_MS
_KEY_BYTES_MAX = 512
_RESULT_BYTES_MAX = 256 << 10
_CRASHED = "crash_after_effect simulated a crash"
"""It fails as a closed client does, so that the call is not retried."""
_POLL_MS = 20
"""How often a duplicate polls while another attempt is running."""


@dataclass
class Crash:
    """A crash that `crash_after_effect` has planned."""

    operation: str | None
    happened: bool = False
    """Assert this, or a test with a mistyped operation passes without any crash."""


@dataclass(frozen=True)
class EnqueuedEvent:
    """An event that `enqueue` has accepted."""

    namespace: str
    topic: str
    key: str
    stream: str
    """Empty if the event has no stream."""
    sequence: int | None
    content_type: str
    body: bytes


@dataclass
class _Kept:
    """The record of one address."""

    fingerprint: Fingerprint
    state: Any = Record.STATE_UNSPECIFIED
    attempt: Attempt = field(default_factory=Attempt)
    hold: bool = False
    """The attempt is not repeatable, so an expired lease blocks the key."""
    result: Result = field(default_factory=Result)
    error: str = ""
    until: int = 0
    """When the lease expires or the backoff ends, in Unix time. All times are in ms."""
    retained_from: int = 0
    """The same moment in advanced time. Retentions count from it, so that a fake clock expires no record."""
    retention: int = _RESULT_MS
    expires_after: int = _RETRYABLE_MS
    created_at: int = 0
    dead_lettered_at: int = 0
    """Both in Unix time."""
    advanced_at_creation: int = 0
    crash: Crash | None = None
    """Happens at this attempt's Complete."""

    @property
    def can_expire(self) -> bool:
        """A record whose effect may have run stays until its outcome is known."""
        if self.state == Record.RETRYABLE:
            return not self.attempt.maybe_executed
        return self.state not in (Record.IN_PROGRESS, Record.DEAD_LETTERED)

    def record(self, lease_left: int = 0) -> Record:
        state = Record.UNKNOWN if self.state == Record.IN_PROGRESS and not lease_left else self.state
        omitted = not self.result.body and self.result.body_size > 0
        is_unresolved = state in (Record.UNKNOWN, Record.DEAD_LETTERED)
        record = Record(
            state=state,
            attempts=self.attempt.number,
            checkpoint=self.attempt.checkpoint if is_unresolved and self.attempt.HasField("checkpoint") else None,
            result=self.result,
            last_error=self.error,
            result_omitted=omitted,
            fencing_token=self.attempt.fencing_token if is_unresolved else 0,
        )
        if self.state == Record.DEAD_LETTERED:
            record.created_at.FromMilliseconds(self.created_at)
            record.updated_at.FromMilliseconds(self.dead_lettered_at)
        return record


class Memory:
    """An in-memory replacement for the connection to a sidecar. It handles one call at a time."""

    address = "unix:memory"
    replays_uncommitted = True
    """Tests often run inside a transaction that never commits. A duplicate from any thread must not wait for it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._kept: dict[tuple[str, ...], _Kept] = {}
        self._token = 0
        self._crashed_token = 0
        """The attempts with a token up to this one died in a crash."""
        self._advanced = 0
        self._planned: list[Crash] = []
        self._events: dict[str, EnqueuedEvent] = {}

    async def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        """Handles one call of IdempotencyService."""
        name = request.WhichOneof("call") or ""
        call = getattr(request, name)
        with self._lock:
            if 0 < getattr(call, "fencing_token", 0) <= self._crashed_token:
                raise ClosedError(_CRASHED)
            kept = self._kept.get(_id_of(call.address))
            answer = getattr(self, f"_{name}")(call, kept)
            if name == "begin":
                answer.sidecar_version = CLIENT_VERSION
            return deepcopy(SessionResponse(**{name: answer}))

    async def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        """Accepts an event of any topic. Resource leases and sequences need a sidecar."""
        if isinstance(request, EnqueueRequest):
            return self._enqueue(request)
        raise CallError(grpc.StatusCode.UNIMPLEMENTED, f"onceward.testing does not support {method}: use a sidecar")

    async def close(self) -> None:
        """Keeps the records: a client may be used again."""

    def advance(self, ms: int) -> None:
        """Moves the clock, and expires results and records."""
        with self._lock:
            self._advanced += ms
            for address, kept in list(self._kept.items()):
                age = self._advanced - kept.retained_from
                if age >= kept.expires_after and kept.can_expire:
                    del self._kept[address]
                elif age >= kept.retention and kept.result.body:
                    kept.result = _without_body(kept.result)

    def plan_crash(self, operation: str | None) -> Crash:
        """Plans a crash for the next attempt of the operation, or of any operation."""
        with self._lock:
            self._planned.append(Crash(operation))
            return self._planned[-1]

    def events(self) -> list[EnqueuedEvent]:
        """The accepted events, oldest first."""
        with self._lock:
            return list(self._events.values())

    def _enqueue(self, request: EnqueueRequest) -> EnqueueResponse:
        sequence = request.sequence if request.HasField("sequence") else None
        if not request.topic or not 0 < len(request.key.encode()) <= _KEY_BYTES_MAX:
            raise CallError(grpc.StatusCode.INVALID_ARGUMENT, "an event needs a topic, and a key of 1 to 512 bytes")
        if sequence is not None and not request.stream:
            raise CallError(grpc.StatusCode.INVALID_ARGUMENT, "sequence needs a stream")
        address = (request.namespace or "default", request.topic, request.key, request.stream)
        event = EnqueuedEvent(*address, sequence, request.content_type or "application/octet-stream", request.body)
        event_id = hashlib.sha256(repr(address).encode()).hexdigest()[:32]
        with self._lock:
            first = self._events.setdefault(event_id, event)
        repeated = EnqueueResponse.DUPLICATE if first.body == event.body else EnqueueResponse.MISMATCH
        return EnqueueResponse(outcome=EnqueueResponse.ACCEPTED if first is event else repeated, event_id=event_id)

    def _unix_time(self) -> int:
        return time_ns() // 1_000_000 + self._advanced

    def _left(self, kept: _Kept) -> int:
        """A fake clock that moves back does not extend a lease or a backoff."""
        return max(min(kept.until - self._unix_time(), kept.retained_from - self._advanced), 0)

    def _end_in(self, kept: _Kept, ms: int) -> None:
        kept.retained_from = self._advanced + ms
        kept.until = self._unix_time() + ms

    def _extend(self, kept: _Kept, lease_ms: int) -> int:
        """Never shortens the lease. Returns what is left of it."""
        left = max(self._left(kept), lease_ms or kept.attempt.lease_ms)
        self._end_in(kept, left)
        return left

    def _crash(self) -> None:
        """Ends every attempt. `ask` completes with the record's token, which must differ from the dead attempt's."""
        self._crashed_token = self._token
        for kept in self._kept.values():
            self._token += 1
            kept.attempt.fencing_token, kept.crash = self._token, None
            if kept.state == Record.IN_PROGRESS and self._left(kept):
                self._end_in(kept, 0)

    def _begin(self, request: BeginRequest, kept: _Kept | None) -> BeginResponse:
        if request.HasField("ordering"):
            text = "onceward.testing does not support ordered streams: use a sidecar"
            raise CallError(grpc.StatusCode.FAILED_PRECONDITION, text)
        if request.resume_only:
            return _find_own_attempt(request, kept)
        if kept is None:
            kept = _Kept(request.fingerprint, created_at=self._unix_time(), advanced_at_creation=self._advanced)
            return self._start(request, kept)
        checked = kept.fingerprint.WhichOneof("source") and request.fingerprint.WhichOneof("source")
        if checked and kept.fingerprint != request.fingerprint:
            return BeginResponse(outcome=BeginResponse.MISMATCH)
        if kept.state in (Record.SUCCEEDED, Record.FAILED):
            self._restart_retention(request, kept)
            return BeginResponse(outcome=BeginResponse.REPLAY, record=kept.record())
        if kept.state != Record.IN_PROGRESS or not self._left(kept):
            return self._retry(request, kept)
        if kept.attempt.attempt_id != request.attempt_id:
            return BeginResponse(outcome=BeginResponse.IN_PROGRESS, retry_after_ms=_POLL_MS)
        response = BeginResponse(outcome=BeginResponse.STARTED, attempt=kept.attempt)
        response.attempt.resumed = True
        return response

    def _restart_retention(self, request: BeginRequest, kept: _Kept) -> None:
        """A replay restarts the 90 days of a step or an inner call, at most once a week."""
        is_part = request.HasField("parent") or re.match(r"[^/]*[^/ ]/", request.address.operation)
        age = self._advanced - kept.retained_from
        if is_part and kept.retention == _INNER_RESULT_MS and _RESTART_MS <= age < kept.retention:
            kept.retained_from = self._advanced

    def _is_late(self, request: BeginRequest, kept: _Kept) -> bool:
        """Like a retention, a default window ignores a fake clock, whose date is often years from the real one."""
        if request.retry_window_ms not in (0, REPEATABLE_WINDOW_MS):
            return self._unix_time() - kept.created_at > request.retry_window_ms
        return self._advanced - kept.advanced_at_creation > window_ms(request)

    def _retry(self, request: BeginRequest, kept: _Kept) -> BeginResponse:
        kept.crash = None  # The next Complete may be that of `ask`.
        is_held = kept.state == Record.IN_PROGRESS and (kept.hold or request.lapse_policy == BeginRequest.HOLD)
        is_retry = kept.state in (Record.IN_PROGRESS, Record.RETRYABLE) and kept.attempt.number > 0
        is_late = not is_held and self._is_late(request, kept)
        if is_retry and (is_late or 0 < request.max_attempts <= kept.attempt.number):
            kept.state, kept.dead_lettered_at = Record.DEAD_LETTERED, self._unix_time()
            self._end_in(kept, 0)
        if is_held or kept.state == Record.DEAD_LETTERED:
            return BeginResponse(outcome=BeginResponse.UNRESOLVED, record=kept.record())
        if (left := self._left(kept)) > 1:  # A frozen clock would never end the 1 ms that follows `ask`.
            return BeginResponse(outcome=BeginResponse.BACKING_OFF, retry_after_ms=left)
        return self._start(request, kept)

    def _start(self, request: BeginRequest, kept: _Kept) -> BeginResponse:
        lapsed = kept.state == Record.IN_PROGRESS
        if not kept.fingerprint.WhichOneof("source"):
            kept.fingerprint = request.fingerprint
        before = kept.attempt
        self._token += 1
        lease_ms = request.lease_ms or _LEASE_MS
        kept.attempt = Attempt(
            number=before.number + 1,
            attempt_id=request.attempt_id,
            fencing_token=self._token,
            lease_ms=lease_ms,
            takeover=lapsed,
            maybe_executed=lapsed or before.maybe_executed,
            checkpoint=before.checkpoint if before.HasField("checkpoint") else None,
        )
        kept.state, kept.hold = Record.IN_PROGRESS, request.lapse_policy == BeginRequest.HOLD
        kept.retention = request.retention_ms or (_INNER_RESULT_MS if request.HasField("parent") else _RESULT_MS)
        self._end_in(kept, lease_ms)
        kept.crash = next((one for one in self._planned if one.operation in (None, request.address.operation)), None)
        self._planned = [one for one in self._planned if one is not kept.crash]
        self._kept[_id_of(request.address)] = kept
        return BeginResponse(outcome=BeginResponse.STARTED, attempt=kept.attempt)

    def _complete(self, request: CompleteRequest, kept: _Kept | None) -> CompleteResponse:
        if kept is None:
            return CompleteResponse(outcome=CompleteResponse.NOT_FOUND)
        if kept.attempt.fencing_token != request.fencing_token:
            return CompleteResponse(outcome=CompleteResponse.FENCED)
        if kept.crash is not None:
            kept.crash.happened = True
            self._crash()
            raise ClosedError(_CRASHED)
        result = _without_body(request.result) if len(request.result.body) > _RESULT_BYTES_MAX else request.result
        is_late_result = kept.state == Record.DEAD_LETTERED and request.kind != CompleteRequest.RETRYABLE
        if kept.state != Record.IN_PROGRESS and not is_late_result:
            differs = kept.result != result
            return CompleteResponse(outcome=CompleteResponse.ALREADY_STORED, result_differs=differs)
        kept.result, kept.error = result, request.error
        kept.state = {CompleteRequest.SUCCEEDED: Record.SUCCEEDED, CompleteRequest.FAILED: Record.FAILED}.get(
            request.kind, Record.RETRYABLE
        )
        self._end_in(kept, request.retry_after_ms)
        if kept.state != Record.RETRYABLE:
            kept.expires_after = max(kept.retention, request.tombstone_retention_ms or _TOMBSTONE_MS)
        return CompleteResponse(outcome=CompleteResponse.STORED)

    def _get(self, request: GetRequest, kept: _Kept | None) -> GetResponse:
        return GetResponse() if kept is None else GetResponse(found=True, record=kept.record(self._left(kept)))

    def _renew(self, request: RenewRequest, kept: _Kept | None) -> RenewResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return RenewResponse(outcome=RenewResponse.FENCED)
        if request.end_lease:
            self._end_in(kept, 0)
            return RenewResponse(outcome=RenewResponse.RENEWED)
        return RenewResponse(outcome=RenewResponse.RENEWED, lease_ms=self._extend(kept, request.lease_ms))

    def _checkpoint(self, request: CheckpointRequest, kept: _Kept | None) -> CheckpointResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return CheckpointResponse(outcome=CheckpointResponse.FENCED)
        point = kept.attempt.checkpoint
        if request.name.startswith(_CAUSE_PREFIX) and point.name and not point.name.startswith(_CAUSE_PREFIX):
            return CheckpointResponse(outcome=CheckpointResponse.STALE, lease_ms=self._left(kept))
        point.name, point.data, point.step = request.name, request.data, request.step
        return CheckpointResponse(outcome=CheckpointResponse.SAVED, lease_ms=self._extend(kept, request.lease_ms))

    def _release(self, request: ReleaseRequest, kept: _Kept | None) -> ReleaseResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return ReleaseResponse(outcome=ReleaseResponse.FENCED)
        kept.state = Record.RETRYABLE
        self._end_in(kept, 0)
        kept.attempt.number -= 1  # A released attempt does not count.
        if not kept.attempt.maybe_executed:
            kept.fingerprint = Fingerprint()
        return ReleaseResponse(outcome=ReleaseResponse.RELEASED)


def _id_of(address: RecordAddress) -> tuple[str, ...]:
    return address.namespace or "default", address.operation, address.stream, address.key


def _find_own_attempt(request: BeginRequest, kept: _Kept | None) -> BeginResponse:
    response = BeginResponse(outcome=BeginResponse.UNRESOLVED)
    if kept and kept.attempt.attempt_id == request.attempt_id and _is_running(kept, kept.attempt.fencing_token):
        response.own_attempt = True
        response.record.state, response.record.fencing_token = kept.state, kept.attempt.fencing_token
    return response


def _without_body(result: Result) -> Result:
    return Result(body_size=len(result.body), content_type=result.content_type, metadata=result.metadata)


def _is_running(kept: _Kept, token: int) -> bool:
    return kept.state == Record.IN_PROGRESS and kept.attempt.fencing_token == token
