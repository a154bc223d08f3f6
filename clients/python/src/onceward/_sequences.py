"""SequenceService: reads and moves the position of a stream without a record."""

from __future__ import annotations

import functools
import secrets
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Concatenate, Literal

from ._errors import NotRun, Outcome
from ._transport.runtime import T, Work, run_blocking
from ._transport.sidecar import CALL_TIMEOUT, Sidecar
from ._transport.status import CallError
from .v1 import sequence_pb2 as pb


@dataclass(frozen=True)
class SequenceResult:
    """The result of `advance`, `reset` or `skip`."""

    outcome: str
    """The name of the outcome in sequence.proto, such as `ADVANCED`, `STALE` or `CONFLICT`."""
    last: int | None
    """The last committed sequence number after the call, if any."""
    epoch: int = 0
    """The stream's epoch. Only `advance` reports it."""
    retry_after: float = 0.0
    """Seconds to wait after a `CONFLICT` with a running attempt."""


@dataclass(frozen=True)
class StreamPosition:
    """The state of a stream."""

    last: int | None
    epoch: int
    tiebreak: int
    reservation: pb.Reservation | None
    """The sequence number that a running attempt holds."""
    updated_at: datetime


class AsyncSequences:
    """`client.sequences`. Each method raises `NotRun` if the call is invalid or the sidecar does not respond."""

    def __init__(self, sidecar: Callable[[], Sidecar], defaults: Mapping[str, Any]) -> None:
        self._sidecar = sidecar
        self._defaults = defaults

    async def advance(
        self,
        stream: str,
        sequence: int,
        *,
        mode: Literal["STRICT_NEXT", "MONOTONIC", "LAST_WRITE_WINS", "EXACT"],
        expected: int = 0,
        epoch: int = 0,
        tiebreak: int = 0,
        namespace: str = "",
    ) -> SequenceResult:
        """Moves the stream to `sequence` if the mode allows it.

        It does not order the writes that follow it: a caller that advanced earlier can still write later, so pass
        `stream` and `version` to `once` for an effect.
        """
        fields = dict(stream=stream, sequence=sequence, mode=mode, expected=expected, epoch=epoch, tiebreak=tiebreak)
        response = await self._call("Advance", pb.AdvanceRequest, namespace, attempt_id=secrets.token_hex(16), **fields)
        return SequenceResult(
            _outcome(response), _last(response), response.stream_epoch, response.retry_after_ms / 1000
        )

    async def get(self, stream: str, *, namespace: str = "") -> StreamPosition | None:
        """Returns the state of the stream, or None if the stream is unknown."""
        response = await self._call("Get", pb.SequenceServiceGetRequest, namespace, stream=stream)
        if not response.found:
            return None
        reservation = response.reservation if response.HasField("reservation") else None
        updated_at = response.updated_at.ToDatetime().replace(tzinfo=UTC)
        return StreamPosition(_last(response), response.epoch, response.tiebreak, reservation, updated_at)

    async def reset(
        self,
        stream: str,
        *,
        to: int,
        expected_last: int | None,
        reason: str,
        actor: str = "",
        epoch: int | None = None,
        namespace: str = "",
    ) -> SequenceResult:
        """Moves the stream forward or back if it is at `expected_last` (None for an unknown stream). Audited."""
        fields = dict(stream=stream, to=to, expected_last=expected_last, reason=reason, actor=actor, epoch=epoch)
        response = await self._call("Reset", pb.ResetRequest, namespace, **fields)
        return SequenceResult(_outcome(response), _last(response))

    async def skip(
        self, stream: str, *, to: int, expected_last: int | None, reason: str, actor: str = "", namespace: str = ""
    ) -> SequenceResult:
        """Skips the sequence numbers up to and including `to` if the stream is at `expected_last`. Audited."""
        fields = dict(stream=stream, to=to, expected_last=expected_last, reason=reason, actor=actor)
        response = await self._call("Skip", pb.SkipRequest, namespace, **fields)
        return SequenceResult(_outcome(response), _last(response))

    async def _call(self, method: str, request_type: Any, namespace: str, /, **fields: Any) -> Any:
        try:
            request = request_type(namespace=namespace or self._defaults.get("namespace", ""), **fields)
        except (TypeError, ValueError) as error:
            raise NotRun(Outcome.REFUSED, reason=f"invalid argument to {method.lower()}: {error}") from None
        sidecar = self._sidecar()
        connection = sidecar.runtime.connection
        traceparent = (get() or "").strip() if (get := self._defaults.get("traceparent")) else ""
        send = functools.partial(connection.call, f"SequenceService/{method}")
        try:
            if method in ("Reset", "Skip"):  # A retry after a lost response would report a false CONFLICT.
                return await send(request, CALL_TIMEOUT, traceparent)
            return await sidecar.retry(send, request, traceparent)
        except CallError as error:
            raise NotRun(error.outcome, error.retry_delay, error.reason(connection.address)) from None


def _outcome(response: Any) -> str:
    return response.Outcome.Name(response.outcome) if response.outcome in response.Outcome.values() else "UNKNOWN"


def _last(response: Any) -> int | None:
    return response.last if response.HasField("last") else None


def _blocking[**P, T](
    method: Callable[Concatenate[AsyncSequences, P], Work[T]],
) -> Callable[Concatenate[Sequences, P], T]:
    @functools.wraps(method)
    def call(self: Sequences, /, *args: P.args, **named: P.kwargs) -> T:
        return run_blocking(method(self._calls, *args, **named))

    return call


class Sequences:
    """`client.sequences` of the blocking client."""

    def __init__(self, calls: AsyncSequences) -> None:
        self._calls = calls

    advance = _blocking(AsyncSequences.advance)
    get = _blocking(AsyncSequences.get)
    reset = _blocking(AsyncSequences.reset)
    skip = _blocking(AsyncSequences.skip)
