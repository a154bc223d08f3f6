"""Sends Begin, and turns its response into an attempt to run, a record to replay or `NotRun`."""

from __future__ import annotations

import secrets
import shlex
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import Any

from ._attempt import CURRENT, Attempt
from ._complete import complete
from ._errors import SIDECAR_TOO_OLD, LateRetry, NotRun, NotStored, Outcome, warn_once
from ._options import Happened, Settings
from ._results.codec import Codec, warn_of
from ._retry_window import with_window
from ._transport.recovery import own_token
from ._transport.sidecar import Sidecar
from ._transport.status import CallError
from ._version import CLIENT_VERSION, is_older
from .v1.idempotency_pb2 import BeginRequest, BeginResponse, CompleteRequest
from .v1.types_pb2 import Attempt as Given
from .v1.types_pb2 import Ordering, Record

_WAIT_MAX = 10.0
"""The longest wait of one Begin, in seconds. A longer wait takes several calls."""
_BUSY = "its lease outlasts the wait of this call: retry later, or set a shorter lease_time"
_ASK_IS_SKIPPED = (
    "with repeatable, a retry after a crash runs the effect again without calling ask. Remove repeatable unless the "
    "target deduplicates (see docs/reference/switching.md first). Only if it does, keep repeatable and set "
    "retry_window below the time that it remembers a key."
)
_STARTS_AT_ONE = (
    "streams start at 1: pass ordering=Ordering(mode=Ordering.STRICT_NEXT, sequence=n, initial=0) instead of place, "
    "with Ordering from onceward.v1.types_pb2, or add 1 to every sequence number of new streams"
)
_UPGRADE = f"client {CLIENT_VERSION} needs a sidecar at least as new, so upgrade the sidecar first"
_BACKOFF_AFTER_ASK = 0.002
"""Outlasts the backoff of 1 ms that follows when `ask` reports that nothing happened, in seconds."""
_REJECTIONS = {
    getattr(BeginResponse, outcome): outcome
    for outcome in (
        Outcome.IN_PROGRESS,
        Outcome.BACKING_OFF,
        Outcome.MISMATCH,
        Outcome.UNRESOLVED,
        Outcome.STALE,
        Outcome.GAP,
        Outcome.CONFLICT,
    )
}


async def start(sidecar: Sidecar, settings: Settings, codec: Codec, args: tuple[Any, ...]) -> Attempt | Record:
    """Starts an attempt, or returns the record to replay. Raises `NotRun` otherwise."""
    begin = settings.begin
    has_own_window = begin.retry_window_ms and not settings.has_default_window
    if settings.ask is not None and begin.lapse_policy == BeginRequest.TAKE_OVER and not has_own_window:
        warn_once((begin.address.operation, "ask"), LateRetry(f"{begin.address.operation!r}: {_ASK_IS_SKIPPED}"))
    # An earlier call of this client may have run the effect, in a transaction that has not committed yet.
    pending = sidecar.pending.get(settings.begin.address.SerializeToString()) if sidecar.pending else None
    if pending is not None and (record := await pending.duplicate(settings)) is not None:
        return record
    response = await _begin(sidecar, settings)
    if response.outcome == BeginResponse.MISMATCH and settings.earlier_fingerprint is not None:
        # An earlier version of this client may have stored the same request with another fingerprint.
        settings.begin.fingerprint.payload = settings.earlier_fingerprint
        response = await _begin(sidecar, settings)
    if response.outcome == BeginResponse.UNRESOLVED and settings.ask is not None:
        response = await _resolve_by_asking(sidecar, settings, codec, response.record, partial(settings.ask, *args))
    if response.outcome != BeginResponse.STARTED or not response.HasField("attempt"):
        return _replayed(response, settings)
    return Attempt(sidecar, settings, response.attempt, codec)


def _replayed(response: BeginResponse, settings: Settings) -> Record:
    """Returns the record if the response replays a success. Raises `NotRun` otherwise."""
    record = response.record
    outcome = _REJECTIONS.get(response.outcome, Outcome.UNKNOWN)
    if response.outcome == BeginResponse.REPLAY:
        if record.state == Record.SUCCEEDED:
            return record
        outcome = Outcome.FAILED
    raise NotRun(outcome, response.retry_after_ms / 1000, _reason_of(response, settings))


def _reason_of(response: BeginResponse, settings: Settings) -> str:
    if response.outcome == BeginResponse.IN_PROGRESS and settings.wait > 0:
        return _BUSY
    if response.outcome == BeginResponse.UNRESOLVED:
        return _held_reason(settings.begin, response.record, response.record.last_error)
    if response.outcome != BeginResponse.CONFLICT:
        return with_window(settings.begin, response.record, response.record.last_error)
    ordering = settings.begin.ordering
    if ordering.mode != Ordering.EXACT:
        return "another key holds this sequence number" if ordering.sequence else _STARTS_AT_ONE
    return f"the call has version {ordering.sequence}, but the stream is at version {response.expected_sequence}"


def _held_reason(begin: BeginRequest, record: Record, reason: str) -> str:
    place = shlex.join(["--namespace", begin.address.namespace or "default", "--operation", begin.address.operation])
    listing = f"`onceward list {place}` shows its record"
    return with_window(begin, record, f"{listing}: {reason}" if reason else listing)


async def _begin(sidecar: Sidecar, settings: Settings) -> BeginResponse:
    """Calls Begin without a wait first, which is cheaper and usually enough."""
    response = await _begin_once(sidecar, settings, settings.begin)
    end = monotonic() + settings.wait
    unslept = settings.wait  # Ends the wait even if a test has frozen the clock.
    while response.outcome == BeginResponse.IN_PROGRESS and (left := min(end - monotonic(), unslept)) > 0:
        waiting = BeginRequest()
        waiting.CopyFrom(settings.begin)
        waiting.wait_ms = max(int(min(left, _WAIT_MAX) * 1000 + 0.5), 1)
        sent_at = monotonic()
        try:
            response = await _begin_once(sidecar, settings, waiting)
        except BaseException as error:
            if not isinstance(error, Exception):  # Such as that of asyncio.timeout.
                error.add_note(f"onceward: {_BUSY}")
            raise
        # A sidecar that is stopping, or has too many waiting calls, ends a wait early.
        pause = min(waiting.wait_ms / 1000 - (monotonic() - sent_at), response.retry_after_ms / 1000)
        if response.outcome == BeginResponse.IN_PROGRESS and pause > 0:
            await sidecar.runtime.sleep(pause)
            unslept -= pause
    return response


async def _begin_once(sidecar: Sidecar, settings: Settings, begin: BeginRequest) -> BeginResponse:
    """Makes one Begin, with retries. An attempt whose caller has left in the meantime is released."""
    runtime, is_nested = sidecar.runtime, CURRENT.get() is not None
    slot_timeout, settings.slot_timeout = settings.slot_timeout, None
    try:
        response = await sidecar.begin(begin, settings.traceparent, is_nested, slot_timeout)
        if response.own_attempt:  # The first response was lost, and the retries took longer than the lease.
            await runtime.shielded(sidecar.release(begin, response.record.fencing_token, settings.traceparent))
            begin.attempt_id = settings.begin.attempt_id = secrets.token_hex(16)
            response = await sidecar.begin(begin, settings.traceparent, is_nested)
    except CallError as error:
        settings.begin.attempt_id = secrets.token_hex(16)  # The background releases any attempt with the old id.
        raise NotRun(error.outcome, error.retry_delay, error.reason(runtime.connection.address)) from None
    if is_older(response.sidecar_version):
        settings.begin.attempt_id = secrets.token_hex(16)  # A retry must not resume the attempt that is being released.
        if token := own_token(response):
            with suppress(CallError):  # It is retried in the background.
                await runtime.shielded(sidecar.release(begin, token, settings.traceparent))
        raise NotRun(Outcome.NO_ANSWER, reason=f"{SIDECAR_TOO_OLD}: {_UPGRADE}")
    return response


async def _resolve_by_asking(
    sidecar: Sidecar, settings: Settings, codec: Codec, record: Record, ask: Callable[[], Any]
) -> BeginResponse:
    """Queries the target with `ask`, stores its answer for the held attempt, and sends Begin again.

    That Begin decides, even if another caller has resolved the record first.
    """
    given = Given(number=record.attempts, fencing_token=record.fencing_token, maybe_executed=True)
    if record.HasField("checkpoint"):
        given.checkpoint.CopyFrom(record.checkpoint)
    attempt = Attempt(sidecar, settings, given, codec)
    difference = None
    running = CURRENT.set(attempt)
    try:
        answer = await sidecar.runtime.perform(ask, ())
        if isinstance(answer, Happened):
            result, difference = codec.encode(answer.result)
            request = CompleteRequest(
                kind=CompleteRequest.SUCCEEDED,
                result=result,
                tombstone_retention_ms=settings.tombstone_ms,
                looked_up=True,
            )
        elif answer is False:
            error = "ask reported that the effect did not happen"
            request = CompleteRequest(kind=CompleteRequest.RETRYABLE, error=error, retry_after_ms=1)
        else:
            raise TypeError(f"ask must return onceward.Happened(result) or False, but returned {answer!r}")
    except Exception as error:
        reason = _held_reason(settings.begin, record, str(error) or type(error).__name__)
        raise NotRun(Outcome.UNRESOLVED, reason=reason) from error
    finally:
        CURRENT.reset(running)
    try:
        await complete(attempt, request, None)
    except NotStored as error:
        raise NotRun(error.outcome, reason=error.reason) from None
    warn_of(settings.begin.address.operation, None if settings.is_message else difference)
    await sidecar.runtime.sleep(_BACKOFF_AFTER_ASK)
    return await _begin(sidecar, settings)
