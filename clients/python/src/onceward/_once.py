"""Asks, runs the effect if nobody has, and stores how it ended."""

from __future__ import annotations

import hashlib
from asyncio import CancelledError
from collections.abc import Callable
from time import monotonic
from typing import Any

from ._attempt import CURRENT, Attempt
from ._errors import Fatal, NotRun, NotStored, Outcome, ending_of, told
from ._options import Happened, Settings, milliseconds_of
from ._results.types import restorer_of
from ._results.values import decode, encode
from ._transport.sidecar import CALL_TIMEOUT, Sidecar
from ._transport.status import CallError
from .v1.idempotency_pb2 import BeginRequest, BeginResponse, CompleteRequest, CompleteResponse, SessionRequest
from .v1.types_pb2 import Attempt as Given
from .v1.types_pb2 import Record, Result

_WAIT_MAX = 10.0
"""The longest that one call waits, in seconds; what is longer are several."""
_COMPLETE_TIMEOUT = 30.0
"""How long Complete is repeated, in seconds: the effect has run, and nobody else may run it."""
_BUSY = "the attempt has a lease for longer than its duplicate waits: wait longer, or give it a shorter lease_time"
_RUNS_AFTER = 0.002
"""When the next attempt may begin after one that has not happened, in seconds."""
_REFUSALS = {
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


async def run_once(sidecar: Sidecar, settings: Settings, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Runs the effect, or returns what it returned before."""
    restore = restorer_of(effect, settings.returns)
    response = await _begin(sidecar, settings)
    if response.outcome == BeginResponse.UNRESOLVED and settings.ask is not None and response.record.fencing_token:
        response = await _settle(sidecar, settings, response.record, settings.ask, args)
    if response.outcome != BeginResponse.STARTED or not response.HasField("attempt"):
        record = _replayed(response, settings.wait > 0)
        return None if settings.is_message else decode(record, restore)
    work = _run(sidecar, settings, Attempt(sidecar, settings, response.attempt), effect, args)
    return await (sidecar.runtime.to_its_end(work) if settings.detached else work)


def _replayed(response: BeginResponse, has_waited: bool) -> Record:
    """The record of an effect that has happened. Raises `NotRun` for any other."""
    record = response.record
    outcome = _REFUSALS.get(response.outcome, Outcome.UNKNOWN)
    if response.outcome == BeginResponse.REPLAY:
        if record.state == Record.SUCCEEDED:
            return record
        outcome = Outcome.FAILED
    reason = _BUSY if outcome is Outcome.IN_PROGRESS and has_waited else record.last_error
    raise NotRun(outcome, response.retry_after_ms / 1000, reason)


async def _begin(sidecar: Sidecar, settings: Settings) -> BeginResponse:
    """Asks whether the effect may run, without waiting first, since that is cheap and mostly the end of it."""
    response = await _begin_once(sidecar, settings, settings.begin)
    end = monotonic() + settings.wait
    while response.outcome == BeginResponse.IN_PROGRESS and (left := end - monotonic()) > 0:
        waiting = BeginRequest()
        waiting.CopyFrom(settings.begin)
        waiting.wait_ms = max(int(min(left, _WAIT_MAX) * 1000 + 0.5), 1)
        asked = monotonic()
        try:
            response = await _begin_once(sidecar, settings, waiting)
        except BaseException as error:
            if not isinstance(error, Exception) and hasattr(error, "add_note"):  # Such as that of asyncio.timeout.
                error.add_note(f"onceward: {_BUSY}")
            raise
        # A sidecar that stops, or has too many who wait, ends a wait early.
        early = min(waiting.wait_ms / 1000 - (monotonic() - asked), response.retry_after_ms / 1000)
        if response.outcome == BeginResponse.IN_PROGRESS and early > 0:
            await sidecar.runtime.sleep(early)
    return response


async def _begin_once(sidecar: Sidecar, settings: Settings, begin: BeginRequest) -> BeginResponse:
    """Makes one Begin, repeated until it is answered. An attempt whose caller has left meanwhile is given back."""

    async def left(response: BeginResponse | None) -> None:
        await sidecar.give_back(begin, response, settings.traceparent)

    try:
        return await sidecar.runtime.unless_left(sidecar.begin(begin, settings.traceparent), left)
    except CallError as error:
        if error.is_passing:
            sidecar.runtime.afterwards(left(None))
        reason = error.reason(sidecar.runtime.connection.address)
        raise NotRun(error.outcome, error.retry_delay, reason) from None


async def _settle(
    sidecar: Sidecar, settings: Settings, record: Record, ask: Callable[..., Any], args: tuple[Any, ...]
) -> BeginResponse:
    """Completes an attempt whose fate nobody knows by what the target says of it, and begins again.

    What the record then says holds, whoever has settled it.
    """
    given = Given(number=record.attempts, fencing_token=record.fencing_token, maybe_executed=True)
    if record.HasField("checkpoint"):
        given.checkpoint.CopyFrom(record.checkpoint)
    attempt = Attempt(sidecar, settings, given)
    running = CURRENT.set(attempt)
    try:
        said = await sidecar.runtime.perform(ask, args)
        if isinstance(said, Happened):
            request = CompleteRequest(
                kind=CompleteRequest.SUCCEEDED,
                result=encode(said.result),
                tombstone_retention_ms=settings.tombstone_ms,
            )
        elif said is False:
            error = "the target says that it has not happened"
            request = CompleteRequest(kind=CompleteRequest.RETRYABLE, error=error, retry_after_ms=1)
        else:
            raise TypeError(f"ask has to return onceward.Happened(result) or False, and returned {said!r}")
    except Exception as error:
        raise NotRun(Outcome.UNRESOLVED, reason=str(error) or type(error).__name__) from error
    finally:
        CURRENT.reset(running)
    try:
        await _complete(sidecar, settings, attempt, request, None)
    except NotStored as error:
        raise NotRun(error.outcome, reason=error.reason) from None
    await sidecar.runtime.sleep(_RUNS_AFTER)
    return await _begin(sidecar, settings)


async def _run(
    sidecar: Sidecar, settings: Settings, attempt: Attempt, effect: Callable[..., Any], args: tuple[Any, ...]
) -> Any:
    """Runs the effect as that attempt, and stores how it ended."""
    running = CURRENT.set(attempt)
    try:
        with sidecar.runtime.stoppable("the attempt is somebody else's: its effect was cancelled") as stop:
            attempt.keep_alive(stop)
            value = await sidecar.runtime.perform(effect, args)
    except Exception as error:
        await _store_error(sidecar, settings, attempt, error)
        outer = told(error)
        if outer is error:
            raise
        raise outer from outer.__cause__
    finally:
        attempt.end()
        CURRENT.reset(running)
    try:
        result = Result() if settings.is_message else encode(value)
    except Exception as error:  # A value of the effect's may raise anything when it is read.
        # It has run, so nobody may run it again: that it has a result which is not kept is said by its length.
        await _store(sidecar, settings, attempt, Result(body_size=1), value)
        raise NotStored(Outcome.REFUSED, str(error), value) from error
    await _store(sidecar, settings, attempt, result, value)
    return value


async def _store(sidecar: Sidecar, settings: Settings, attempt: Attempt, result: Result, value: Any) -> None:
    """Records that the effect has happened."""
    request = CompleteRequest(
        kind=CompleteRequest.SUCCEEDED, result=result, tombstone_retention_ms=settings.tombstone_ms
    )
    response = await _complete(sidecar, settings, attempt, request, value)
    outcome = {
        CompleteResponse.STORED: None,
        CompleteResponse.SUPERSEDED: None,
        CompleteResponse.ALREADY_STORED: Outcome.DIFFERS if response.result_differs else None,
        CompleteResponse.FENCED: Outcome.FENCED,
        CompleteResponse.NOT_FOUND: Outcome.NOT_FOUND,
    }.get(response.outcome, Outcome.UNKNOWN)
    if outcome is not None:
        raise NotStored(outcome, result=value)


async def _store_error(sidecar: Sidecar, settings: Settings, attempt: Attempt, error: Exception) -> None:
    """Records what the effect says of its own error.

    Where it says nothing nobody knows whether it has happened: the lease lapses. So it does where the sidecar does not
    answer, which is the safe side; an effect that has failed for good says so.
    """
    said = ending_of(error)
    if said is None:
        return
    request = CompleteRequest(kind=CompleteRequest.RETRYABLE, error=_valid(str(said)))
    if isinstance(said, Fatal):
        request.kind = CompleteRequest.FAILED
        request.tombstone_retention_ms = settings.tombstone_ms
    elif said.after is not None:
        request.retry_after_ms = milliseconds_of(said.after)
    try:
        await _complete(sidecar, settings, attempt, request, None)
    except NotStored as failure:
        if isinstance(said, Fatal):
            said.not_stored = failure


async def _complete(
    sidecar: Sidecar, settings: Settings, attempt: Attempt, request: CompleteRequest, value: Any
) -> CompleteResponse:
    """Repeats a Complete until it is answered, whether or not the caller has gone. After a refusal for good it says
    less of the result: a proxy may find the message too long, and that nobody runs the effect again matters more.
    """
    if attempt.unguarded:
        return CompleteResponse(outcome=CompleteResponse.STORED)
    request.address.CopyFrom(settings.begin.address)
    request.fencing_token = attempt.token

    async def ask() -> CompleteResponse:
        interruption: BaseException | None = None
        try:
            while True:
                call = SessionRequest(complete=request)
                try:
                    return (await sidecar.ask(call, settings.traceparent, _COMPLETE_TIMEOUT, CALL_TIMEOUT)).complete
                except CallError as error:
                    if error.is_passing or not _say_less(request):
                        raise
                except (CancelledError, GeneratorExit):
                    raise
                except BaseException as error:  # A signal's, such as KeyboardInterrupt or a task queue's time limit.
                    if interruption is not None:
                        raise
                    interruption = error
        finally:
            if interruption is not None:
                raise interruption

    try:
        return await sidecar.runtime.to_its_end(ask())
    except CallError as error:
        reason = error.reason(sidecar.runtime.connection.address)
        raise NotStored(error.outcome, reason, value) from None


def _say_less(request: CompleteRequest) -> bool:
    """Leaves out the body, then the result; False where nothing is left to leave out."""
    if not request.HasField("result"):
        return False
    if body := request.result.body:
        request.result.body = b""
        request.result.body_size = len(body)
        request.result.body_sha256 = hashlib.sha256(body).digest()
    else:
        request.ClearField("result")
    return True


def _valid(text: str) -> str:
    """The text as a message can hold it."""
    return text.encode(errors="replace").decode()
