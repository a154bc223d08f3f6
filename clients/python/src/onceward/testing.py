"""Clients for tests, which need no sidecar.

Each client has its own in-memory records, which behave like a sidecar's. Ordering, sequences, resource leases and
`enqueue` need a real sidecar.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from time import monotonic, time_ns
from typing import TYPE_CHECKING, Any, TypeVar

import grpc

from ._client import AsyncClient, Client
from ._options import Options
from ._transport.status import CallError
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
from .v1.types_pb2 import Attempt, Fingerprint, Record, Result

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from typing_extensions import Unpack

_AnyClient = TypeVar("_AnyClient", Client, AsyncClient)
_ADDRESS = "unix:memory"
_TOKEN = "unused"
"""A dummy token, so that ONCEWARD_TOKEN_FILE is not read. It may name a file that exists only in production."""
_LEASE_MS = 30_000
_POLL_MS = 20
"""How often a duplicate polls while another attempt is running."""


def async_client(**defaults: Unpack[Options]) -> AsyncClient:
    """A client for asyncio with no records yet."""
    return _with_records(AsyncClient(_ADDRESS, token=_TOKEN, **defaults), Memory())


def client(**defaults: Unpack[Options]) -> Client:
    """A blocking client with no records yet."""
    return _with_records(Client(_ADDRESS, token=_TOKEN, **defaults), Memory())


def _with_records(made: _AnyClient, memory: Memory) -> _AnyClient:
    made._connect = lambda endpoint: memory
    if made._stand_in is not None:  # Even inside `isolated`, a new test client has its own records.
        made._stand_in = None
    return made


@contextlib.contextmanager
def isolated() -> Iterator[None]:
    """Makes every client of the process, with its own options, use one new set of records instead of a sidecar.

    Use it as a context manager or a decorator. In a `TestCase`, call `self.enterContext(isolated())` in `setUp`.
    """
    memory = Memory()
    blocking = _with_records(Client(_ADDRESS, token=_TOKEN), memory)
    concurrent = _with_records(AsyncClient(_ADDRESS, token=_TOKEN), memory)
    blocking._stand_in = concurrent._stand_in = None
    before = Client._stand_in, AsyncClient._stand_in
    Client._stand_in, AsyncClient._stand_in = blocking, concurrent
    try:
        yield
    finally:
        Client._stand_in, AsyncClient._stand_in = before
        blocking.close()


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
    lease: float = 0.0
    until: float = 0.0
    """When the lease expires or the backoff ends, in `monotonic()` time."""
    created_at: int = field(default_factory=time_ns)
    dead_lettered_at: int = 0
    """Both in Unix time, ns."""

    def record(self) -> Record:
        omitted = not self.result.body and self.result.body_size > 0
        is_unresolved = self.state in (Record.UNKNOWN, Record.DEAD_LETTERED)
        record = Record(
            state=self.state,
            result=self.result,
            last_error=self.error,
            result_omitted=omitted,
            fencing_token=self.attempt.fencing_token if is_unresolved else 0,
        )
        if self.state == Record.DEAD_LETTERED:
            record.created_at.FromNanoseconds(self.created_at)
            record.updated_at.FromNanoseconds(self.dead_lettered_at)
        return record


class Memory:
    """An in-memory replacement for the connection to a sidecar. It handles one call at a time."""

    address = _ADDRESS
    replays_uncommitted = True
    """Tests often run inside a transaction that never commits. A duplicate from any thread must not wait for it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._kept: dict[bytes, _Kept] = {}
        self._token = 0

    async def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> SessionResponse:
        """Handles one call of IdempotencyService."""
        name = request.WhichOneof("call") or ""
        call = getattr(request, name)
        with self._lock:
            kept = self._kept.get(call.address.SerializeToString(deterministic=True))
            answer = getattr(self, f"_{name}")(call, kept)
            return deepcopy(SessionResponse(**{name: answer}))

    async def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        """Leases of resources, sequences and the inbox need a sidecar."""
        raise CallError(grpc.StatusCode.UNIMPLEMENTED, f"onceward.testing does not support {method}: use a sidecar")

    async def ask_lease(self, method: str, request: Message, timeout: float, traceparent: str) -> Any:
        """The name that earlier versions used for `call` on LeaseService."""
        return await self.call(f"LeaseService/{method}", request, timeout, traceparent)

    async def close(self) -> None:
        """Keeps the records: a client may be used again."""

    def _begin(self, request: BeginRequest, kept: _Kept | None) -> BeginResponse:
        if request.HasField("ordering"):
            text = "onceward.testing does not support ordered streams: use a sidecar"
            raise CallError(grpc.StatusCode.FAILED_PRECONDITION, text)
        if kept is None:
            return self._start(request, _Kept(request.fingerprint))
        checked = kept.fingerprint.WhichOneof("source") and request.fingerprint.WhichOneof("source")
        if checked and kept.fingerprint != request.fingerprint:
            return BeginResponse(outcome=BeginResponse.MISMATCH)
        left = kept.until - monotonic()
        if kept.state == Record.IN_PROGRESS and left > 0:
            if kept.attempt.attempt_id != request.attempt_id:
                return BeginResponse(outcome=BeginResponse.IN_PROGRESS, retry_after_ms=_POLL_MS)
            response = BeginResponse(outcome=BeginResponse.STARTED, attempt=kept.attempt)
            response.attempt.resumed = True
            return response
        if kept.state == Record.IN_PROGRESS and (kept.hold or request.lapse_policy == BeginRequest.HOLD):
            kept.state = Record.UNKNOWN
        age_ms = (time_ns() - kept.created_at) // 1_000_000
        is_retry = kept.state in (Record.IN_PROGRESS, Record.RETRYABLE) and kept.attempt.number > 0
        if is_retry and 0 < request.retry_window_ms < age_ms:
            kept.state, kept.dead_lettered_at = Record.DEAD_LETTERED, time_ns()
        if kept.state in (Record.UNKNOWN, Record.DEAD_LETTERED):
            return BeginResponse(outcome=BeginResponse.UNRESOLVED, record=kept.record())
        if kept.state == Record.RETRYABLE and left > 0:
            return BeginResponse(outcome=BeginResponse.BACKING_OFF, retry_after_ms=max(int(left * 1000), 1))
        if kept.state in (Record.SUCCEEDED, Record.FAILED):
            return BeginResponse(outcome=BeginResponse.REPLAY, record=kept.record())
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
        kept.lease = lease_ms / 1000
        kept.until = monotonic() + kept.lease
        self._kept[request.address.SerializeToString(deterministic=True)] = kept
        return BeginResponse(outcome=BeginResponse.STARTED, attempt=kept.attempt)

    def _complete(self, request: CompleteRequest, kept: _Kept | None) -> CompleteResponse:
        if kept is None:
            return CompleteResponse(outcome=CompleteResponse.NOT_FOUND)
        if kept.attempt.fencing_token != request.fencing_token:
            return CompleteResponse(outcome=CompleteResponse.FENCED)
        is_late_result = kept.state == Record.DEAD_LETTERED and request.kind != CompleteRequest.RETRYABLE
        if kept.state not in (Record.IN_PROGRESS, Record.UNKNOWN) and not is_late_result:
            differs = kept.result != request.result
            return CompleteResponse(outcome=CompleteResponse.ALREADY_STORED, result_differs=differs)
        kept.result, kept.error = request.result, request.error
        kept.state = {CompleteRequest.SUCCEEDED: Record.SUCCEEDED, CompleteRequest.FAILED: Record.FAILED}.get(
            request.kind, Record.RETRYABLE
        )
        kept.until = monotonic() + request.retry_after_ms / 1000
        return CompleteResponse(outcome=CompleteResponse.STORED)

    def _get(self, request: GetRequest, kept: _Kept | None) -> GetResponse:
        return GetResponse() if kept is None else GetResponse(found=True, record=kept.record())

    def _renew(self, request: RenewRequest, kept: _Kept | None) -> RenewResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return RenewResponse(outcome=RenewResponse.FENCED)
        if request.end_lease:
            kept.until = 0.0
            return RenewResponse(outcome=RenewResponse.RENEWED)
        kept.until = monotonic() + kept.lease
        return RenewResponse(outcome=RenewResponse.RENEWED, lease_ms=int(kept.lease * 1000))

    def _checkpoint(self, request: CheckpointRequest, kept: _Kept | None) -> CheckpointResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return CheckpointResponse(outcome=CheckpointResponse.FENCED)
        kept.until = monotonic() + kept.lease
        point = kept.attempt.checkpoint
        point.name, point.data, point.step = request.name, request.data, request.step
        return CheckpointResponse(outcome=CheckpointResponse.SAVED, lease_ms=int(kept.lease * 1000))

    def _release(self, request: ReleaseRequest, kept: _Kept | None) -> ReleaseResponse:
        if kept is None or not _is_running(kept, request.fencing_token):
            return ReleaseResponse(outcome=ReleaseResponse.FENCED)
        kept.state, kept.until = Record.RETRYABLE, 0.0
        kept.attempt.number -= 1  # A released attempt does not count.
        if not kept.attempt.maybe_executed:
            kept.fingerprint = Fingerprint()
        return ReleaseResponse(outcome=ReleaseResponse.RELEASED)


def _is_running(kept: _Kept, token: int) -> bool:
    return kept.state == Record.IN_PROGRESS and kept.attempt.fencing_token == token
