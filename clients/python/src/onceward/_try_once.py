"""Decides the status of one call of `try_once`, from how `once` ended."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, TypeVar

from ._attempt import CURRENT, Attempt
from ._call_groups import OWNERS
from ._errors import Fatal, NotRun, NotStored, Outcome, Retryable, log_once
from ._handle import Action, verdict_of
from ._once import has_open_writes
from ._options import Key
from ._parts import Parts
from ._tried import Done, Failed, Later, Review, Tried
from .v1.idempotency_pb2 import CompleteResponse
from .v1.types_pb2 import Record

T = TypeVar("T")

_NESTED = (
    "try_once seems to run inside another effect or a guarded route, which stores its own success even if this status "
    "is not DONE. Use once there."
)
_MAY_RUN_TWICE = (Outcome.FENCED, Outcome.DIFFERS, Outcome.NOT_FOUND)
_REJECTIONS = {
    CompleteResponse.ALREADY_STORED: Outcome.DIFFERS,
    CompleteResponse.FENCED: Outcome.FENCED,
    CompleteResponse.NOT_FOUND: Outcome.NOT_FOUND,
}
_CAUSES_MAX = 8
"""Ends a chain of causes that is a cycle."""


class _Watched(partial[Any]):
    """Notes the attempt that calls an effect. The codec finds the effect's return type through a `partial`."""

    attempt: Attempt | None = None

    def __call__(self, /, *args: Any, **named: Any) -> Any:
        self.attempt = CURRENT.get()
        if self.attempt is not None:
            self.attempt._watch_failures()
        return super().__call__(*args, **named)


class Trial:
    """One call of `try_once`. Raises `NotRun` if the call needs `once` or `handle`."""

    def __init__(self, operation: str, key: Key, effect: Callable[..., Any], options: Mapping[str, Any]) -> None:
        if options.keys() & {"stream", "place", "version", "ordering"}:
            raise NotRun(Outcome.REFUSED, reason="try_once takes no stream or ordering: use handle")
        if isinstance(key, str) and key in OWNERS:
            raise NotRun(Outcome.REFUSED, reason="the key is a downstream key: use once for an inner call")
        # A pool can inherit or lose a context, so that is only enough for a warning.
        if (outer := CURRENT.get()) is not None and not outer._ended:
            log_once(operation, _NESTED)
        self._has_ask = options.get("ask") is not None
        self.effect = _Watched(effect) if callable(effect) else effect
        """What to pass to `once`."""

    def of_result(self, result: T) -> Tried[T]:
        attempt = self.effect.attempt if isinstance(self.effect, _Watched) else None
        if attempt is not None and attempt.unguarded:
            return _of_not_stored(NotStored(Outcome.NO_ANSWER, "fail_open applied", result))
        return Done(Outcome.DONE, None, result, replayed=attempt is None)

    async def of_error(self, error: Exception) -> Tried[Any]:
        """Converts an error of `once`. Raises it if the call is invalid, or if the caller must roll back."""
        if not isinstance(self.effect, _Watched):  # With `charge(payment)` as the effect, each retry would charge.
            raise error
        attempt = self.effect.attempt
        if attempt is None:
            if not isinstance(error, NotRun) or error.outcome is Outcome.REFUSED:
                raise error
            is_gone = error.outcome is Outcome.RESULT_GONE
            return Done(error.outcome, None, None, replayed=True) if is_gone else _of_verdict(error)
        if isinstance(error, NotStored):
            return _of_not_stored(error)
        # After a status, the caller would commit half of the effect, and a retry would skip or repeat that half.
        if await has_open_writes(attempt._transactions):
            raise error
        return _of_fatal(error, attempt) if isinstance(error, Fatal) else self._of_raised(error, attempt)

    def _of_raised(self, error: Exception, attempt: Attempt) -> Tried[Any]:
        if attempt._transactions.is_mismatch:
            return Review(Outcome.MISMATCH, error)
        is_retryable = isinstance(error, Retryable)
        # The next call would replay the other attempt's result, although this one may have paid too.
        if (attempt.lost or attempt._is_cause_rejected) and not (is_retryable or attempt._repeatable):
            return Review(Outcome.FENCED, error)
        if (attempt._repeatable or self._has_ask or is_retryable) and not _is_stuck(error, attempt._parts):
            return _of_verdict(error)
        return Review(Outcome.UNKNOWN, error)


def _of_not_stored(error: NotStored) -> Tried[Any]:
    if error.outcome in _MAY_RUN_TWICE:
        return Review(error.outcome, error)
    return Done(error.outcome, error, error.result, replayed=False)


def _of_verdict(error: Exception) -> Tried[Any]:
    verdict = verdict_of(error)
    if verdict.action is Action.LATER:
        return Later(verdict.outcome, error, verdict.delay)
    return Failed(verdict.outcome, error) if verdict.outcome is Outcome.FAILED else Review(verdict.outcome, error)


def _of_fatal(error: Fatal, attempt: Attempt) -> Tried[Any]:
    """`FAILED` needs the sidecar's confirmation, because another attempt may have succeeded."""
    response = attempt._error_response
    if response is not None and not attempt.unguarded:
        is_repeat = response.outcome == CompleteResponse.ALREADY_STORED and response.record.state == Record.FAILED
        if response.outcome == CompleteResponse.STORED or is_repeat:
            return Failed(Outcome.FAILED, error)
        return Review(_REJECTIONS.get(response.outcome, Outcome.UNKNOWN), error)
    return Later(Outcome.NO_ANSWER, error, verdict_of(Retryable()).delay)


def _is_stuck(error: Exception, parts: Parts) -> bool:
    """Whether an inner call, at any depth, would fail again until its record expires, and would then run again.

    A call that may have paid counts even if the effect has caught its error. So does a failed call, unless the effect
    then raised a `Retryable` for another reason.
    """
    for inner, inner_parts in list((parts.errors or {}).values()):
        outcome = inner.outcome if isinstance(inner, NotRun) else None
        if outcome in (Outcome.UNRESOLVED, Outcome.RESULT_GONE, Outcome.MISMATCH):
            return True
        if outcome is Outcome.FAILED or isinstance(inner, Fatal):
            if not isinstance(error, Retryable):
                return True
        elif inner is not None and inner_parts is not None and _is_stuck(inner, inner_parts):
            return True
    return _has_final_cause(error)


def _has_final_cause(error: BaseException | None, depth: int = 0) -> bool:
    if isinstance(error, NotRun):
        return error.outcome is Outcome.RESULT_GONE or verdict_of(error).action is not Action.LATER
    if isinstance(error, NotStored):
        return error.outcome is not Outcome.NO_ANSWER
    if isinstance(error, Fatal) and error._told:
        return True
    # Without a cause of its own, the copy of a `Retryable` has the error that was being handled, perhaps by the caller.
    if error is None or depth == _CAUSES_MAX or not getattr(error, "_has_own_cause", True):
        return False
    group = error.exceptions if isinstance(error, ExceptionGroup) else ()
    return any(_has_final_cause(cause, depth + 1) for cause in (error.__cause__, *group))
