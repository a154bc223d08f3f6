"""What a caller is told where an effect has no result to return."""

from __future__ import annotations

import warnings
from datetime import timedelta
from enum import Enum
from typing import Any


class Outcome(str, Enum):
    """Why an effect did not run, or why its result is not the one that later callers see."""

    IN_PROGRESS = "IN_PROGRESS"
    """Another attempt of the same key is running."""
    BACKING_OFF = "BACKING_OFF"
    """The last attempt was `Retryable` and asked for a pause."""
    MISMATCH = "MISMATCH"
    """The key was used for another request."""
    UNRESOLVED = "UNRESOLVED"
    """The effect may have happened, and an operator has to find out: see `onceward resolve`."""
    FAILED = "FAILED"
    """It has failed for good before."""
    RESULT_GONE = "RESULT_GONE"
    """It has happened, and its result was not kept, or does not fit the type asked for."""
    STALE = "STALE"
    """The stream is past this place."""
    GAP = "GAP"
    """An earlier place of the stream has to come first."""
    CONFLICT = "CONFLICT"
    """The place, or the version, belongs to another key."""
    REFUSED = "REFUSED"
    """The call itself is wrong; the error says what to mend."""
    NO_ANSWER = "NO_ANSWER"
    """The sidecar could not answer in time."""
    DENIED = "DENIED"
    """The sidecar rejected the caller's credentials, or its role does not allow the call."""
    INBOX_FULL = "INBOX_FULL"
    """Only of `NotEnqueued`: nothing was stored, because the topic's backlog is at its limit."""
    UNKNOWN = "UNKNOWN"
    """This version of the client does not know the outcome. In a `Verdict`, also: the effect may have happened."""
    FENCED = "FENCED"
    """Only of `NotStored`: another attempt took over, so that the effect may have happened twice."""
    NOT_FOUND = "NOT_FOUND"
    """Only of `NotStored`: the record is gone."""
    DIFFERS = "DIFFERS"
    """Only of `NotStored`: another result had been stored before."""
    DONE = "DONE"
    """Only of a `Verdict`: the effect succeeded, now or earlier."""
    RETRYABLE = "RETRYABLE"
    """Only of a `Verdict`: the effect raised `Retryable`."""

    __str__ = str.__str__


_EXPLANATIONS = {
    Outcome.IN_PROGRESS: "another attempt is running",
    Outcome.BACKING_OFF: "the backoff after the last attempt has not expired",
    Outcome.MISMATCH: "the key was used for another request",
    Outcome.UNRESOLVED: "the outcome of an earlier attempt is unknown; check it, then run `onceward resolve`",
    Outcome.FAILED: "an earlier attempt failed permanently",
    Outcome.RESULT_GONE: "it already succeeded, but its result cannot be replayed",
    Outcome.STALE: "the stream is past this sequence number",
    Outcome.GAP: "an earlier sequence number of the stream must be processed first",
    Outcome.CONFLICT: "another key holds this sequence number",
    Outcome.REFUSED: "the call is invalid",
    Outcome.NO_ANSWER: "the sidecar is unavailable",
    Outcome.DENIED: "the sidecar denied access",
    Outcome.INBOX_FULL: "the inbox is full",
    Outcome.UNKNOWN: "the sidecar returned an outcome that this client does not support; upgrade the client",
    Outcome.FENCED: "another attempt took over, so the effect may have run twice",
    Outcome.NOT_FOUND: "the record no longer exists",
    Outcome.DIFFERS: "a different result was already stored",
    Outcome.DONE: "it succeeded",
    Outcome.RETRYABLE: "it failed, and can be retried",
}
_WARNED_MAX = 1024
"""Bounds the memory for applications that generate operation names."""
_warned: set[tuple[str, str]] = set()


class ReplayDiffers(UserWarning):
    """A replay would not return the same value as the first call."""


class OpenTransaction(UserWarning):
    """An effect returned inside a transaction whose commit the client cannot observe."""


class UnguardedWrite(UserWarning):
    """A repeatable effect wrote to another database than the one that holds its row."""


def warn_once(subject: tuple[str, str], warning: Warning) -> None:
    """Issues the warning once per operation and kind of problem."""
    if subject not in _warned:
        if len(_warned) >= _WARNED_MAX:
            _warned.clear()
        _warned.add(subject)
        warnings.warn(warning, stacklevel=2)


class OncewardError(Exception):
    """The class of all errors that this package raises itself."""


class NotRun(OncewardError):
    """The effect did not run, and there is no result to replay."""

    _headline = "the effect was not run"

    def __init__(self, outcome: Outcome, retry_after: float = 0.0, reason: str = "") -> None:
        super().__init__(outcome, retry_after, reason)
        self.outcome = outcome
        self.retry_after = retry_after
        """When to try again, in seconds. 0 = there is no telling, or it does not help."""
        self.reason = reason
        """What is known besides; empty where the outcome says it all."""

    def __str__(self) -> str:
        later = f"; retry in {self.retry_after:g} s" if self.retry_after > 0 else ""
        reason = f": {self.reason}" if self.reason else ""
        return f"{self._headline}: {_EXPLANATIONS[self.outcome]}{later}{reason}"


class NotEnqueued(NotRun):
    """`enqueue` failed. After `NO_ANSWER` the event may or may not be stored, so repeat the call."""

    _headline = "enqueue failed"


class NotStored(OncewardError):
    """The effect ran, but its result is not what later callers see."""

    def __init__(self, outcome: Outcome, reason: str = "", result: Any = None) -> None:
        super().__init__(outcome, reason, result)
        self.outcome = outcome
        self.reason = reason
        self.result = result
        """What the effect returned."""

    def __str__(self) -> str:
        reason = f": {self.reason}" if self.reason else ""
        return f"the effect ran, but its result was not stored: {_EXPLANATIONS[self.outcome]}{reason}"


class LeaseLost(OncewardError):
    """The attempt, or the lease, is somebody else's: stop what it guards."""


class EffectError(OncewardError):
    """The effect ended with the error of another call of this package, which is its cause.

    What that error says holds for the inner call alone: the effect around it may have done something before.
    """


class _Ending(OncewardError):
    """What an effect says of its own failure. It counts for the effect that raises it, not for one around that."""

    _told = False

    def __str__(self) -> str:
        return super().__str__() or str(self.__cause__ or "") or type(self.__cause__ or self).__name__


class Retryable(_Ending):
    """Raised by an effect: nothing has happened, so that it may be tried again.

    Do not say so after a time-out of the target: then nobody knows. `after` is the pause before the next attempt, in
    seconds; the sidecar chooses one where it is left out.
    """

    def __init__(self, *args: object, after: float | timedelta | None = None) -> None:
        super().__init__(*args)
        self.after = after


class Fatal(_Ending):
    """Raised by an effect: it has failed for good. Later callers are told so, and it does not run again."""

    not_stored: NotStored | None = None
    """Why later callers are not told so, where that could not be stored: for them, nobody knows."""


def ending_of(error: BaseException | None) -> Retryable | Fatal | None:
    """What the effect says of its own error; None where it says nothing, so that nobody knows what has happened."""
    return error if isinstance(error, (Retryable, Fatal)) and not error._told else None


def without_backoff(error: Retryable | Fatal) -> Retryable | Fatal:
    """For a request handler, whose caller decides when to retry. The sidecar's backoff would reject that retry."""
    if isinstance(error, Fatal) or error.after is not None:
        return error
    immediate = Retryable(str(error), after=0)
    immediate.__cause__ = error.__cause__
    return immediate


def told(error: BaseException) -> BaseException:
    """The error of an effect for whoever asked for it."""
    if isinstance(error, (NotRun, NotStored)) or (isinstance(error, _Ending) and error._told):
        outer = EffectError(str(error))
        outer.__cause__ = error
        return outer
    return _copy_of(error) if isinstance(error, _Ending) else error


def _copy_of(error: _Ending) -> _Ending:
    """The same for the caller. The effect's own may be raised again, as by a task that several effects await."""
    kind = type(error)
    try:
        copy = kind.__new__(kind, *error.args)
    except TypeError:  # A class that makes its errors in its own way.
        copy = error
    copy.__dict__.update(error.__dict__, _told=True)
    copy.__cause__ = error.__cause__ or error.__context__
    return copy.with_traceback(error.__traceback__)
