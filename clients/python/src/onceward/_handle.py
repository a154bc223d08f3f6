"""What to do with a message of a queue, by what has become of its effect."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from ._errors import Fatal, NotRun, NotStored, Outcome, Retryable
from ._options import seconds_of

_LATER_PAUSE = 1.0
"""The delay where nothing better is known, in seconds. The next delivery is told how long the attempt may take."""


class Action(str, Enum):
    """What to do with a message."""

    ACK = "ack"
    """It is done with: the effect has happened, now or before, has failed for good, or is stale."""
    LATER = "later"
    """It has to be delivered again, after the delay."""
    DEAD = "dead"
    """Delivering it again does not help: put it where somebody looks."""

    __str__ = str.__str__


@dataclass(frozen=True)
class Verdict:
    """What to do with a message."""

    action: Action
    delay: float = 0.0
    """When to deliver it again, in seconds."""
    error: Exception | None = None
    """Why. It may be there with `ACK`, too: the effect has failed for good, or its result was not stored."""


def verdict_of(error: Exception | None) -> Verdict:
    """Judges the error of a run; None = the effect has happened."""
    action, delay = Action.LATER, _LATER_PAUSE
    if isinstance(error, Fatal) and error.not_stored is not None:
        error = error.not_stored
    if isinstance(error, NotStored):
        # Where the sidecar did not answer, nobody else would end the attempt, and those behind it in a stream wait.
        action = Action.LATER if error.outcome in (Outcome.NO_ANSWER, Outcome.DENIED) else Action.ACK
    elif error is None or isinstance(error, Fatal):
        action = Action.ACK
    elif isinstance(error, Retryable):
        delay = max(seconds_of(error.after or 0), _LATER_PAUSE)
    elif isinstance(error, NotRun):
        delay = max(error.retry_after, _LATER_PAUSE)
        if error.outcome in (Outcome.FAILED, Outcome.STALE):
            action = Action.ACK
        elif error.outcome in (Outcome.MISMATCH, Outcome.UNRESOLVED, Outcome.CONFLICT, Outcome.REFUSED):
            action = Action.DEAD
    return Verdict(action, delay if action is Action.LATER else 0.0, error)
