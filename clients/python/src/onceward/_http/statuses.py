"""Decides what a handler's status says about the whole request.

A status may have been copied from a provider, so it can hold a key, but frees one only if `retry_on` lists it.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Literal, NamedTuple

from .._errors import is_of_other_part, with_causes
from .._received import received_status_of
from .answers import Ambiguous

_STATUSES = "statuses from 400 to 599, such as 409 and 429"
_TEMPORARY = (401, 408, 425, 429)
"""These statuses invite a retry, so they cannot be stored. They do not prove that nothing has happened."""


class Ambiguity(NamedTuple):
    """A middleware's options `ambiguous`, `ambiguous_on` and `retry_on`."""

    policy: Ambiguous = "hold"
    ambiguous_on: frozenset[int] = frozenset()
    retry_on: frozenset[int] = frozenset()


def ambiguity_of(ambiguous: Ambiguous, ambiguous_on: Iterable[int] | None, retry_on: Iterable[int] | None) -> Ambiguity:
    """Checks the options. Raises TypeError or ValueError."""
    return Ambiguity(ambiguous, _statuses_of("ambiguous_on", ambiguous_on), _statuses_of("retry_on", retry_on))


def _statuses_of(name: str, given: Iterable[int] | None) -> frozenset[int]:
    if given is None:
        return frozenset()
    if isinstance(given, (str, bytes)) or not isinstance(given, Iterable):
        raise TypeError(f"{name} must be a list of {_STATUSES}, but is {given!r}")
    statuses = list(given)
    for status in statuses:
        if not isinstance(status, int) or not 400 <= status <= 599:
            raise ValueError(f"{name} must list {_STATUSES}, but has {status!r}")
    return frozenset(statuses)


def meaning_of(status: int, error: BaseException | None, ambiguity: Ambiguity) -> Literal["doubtful", "retry"] | None:
    """Judges a response whose error is not the handler's own mark. None: the status has its usual meaning.

    `doubtful`: the outcome is unknown, and the response is never stored. `retry`: nothing has happened.
    """
    # A copied status describes only the call that it came from. The exception is 402, a declined payment.
    is_copied = 400 <= status < 500 and status != 402 and received_status_of(error) == status
    if is_copied or status in ambiguity.ambiguous_on:
        return "doubtful"
    if status in ambiguity.retry_on:
        is_received = any(received_status_of(cause) == status for cause in with_causes(error))
        return "doubtful" if is_received or is_of_other_part(error) else "retry"
    return "doubtful" if status in _TEMPORARY else None
