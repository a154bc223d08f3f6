"""Decides whether a handler's error status describes the whole request, or may be a provider's."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from .._attempt import Attempt
from .._errors import log_once
from .._received import RETRY_STATUSES, is_control_flow, received_status_of
from .answers import Ambiguous

_STATUSES = "statuses from 400 to 599, such as 409 and 429"
_FORWARDED = (
    "the handler responded with the %d of another call's error, so {}. Catch that error and choose the response, or "
    "raise Retryable if nothing has happened, or Fatal if it is permanent."
)
_IDENTITY_SERVICE = (
    " If that call authenticates your client, raise your framework's own exception for 401, or authenticate before the "
    "middleware."
)
_FREED = (
    "the {status} of a raised {kind} lets a retry run the whole handler again. If a provider can cause it, respond "
    "with 502 or set ambiguous_on=[{status}]. Otherwise set ambiguous_on=[]."
)


class Ambiguity(NamedTuple):
    """A middleware's options `ambiguous` and `ambiguous_on`."""

    policy: Ambiguous = "hold"
    statuses: frozenset[int] | None = None


def ambiguity_of(ambiguous: Ambiguous, ambiguous_on: Iterable[int] | None) -> Ambiguity:
    """Checks the options. Raises TypeError or ValueError."""
    if ambiguous_on is None:
        return Ambiguity(ambiguous)
    if isinstance(ambiguous_on, (str, bytes)) or not isinstance(ambiguous_on, Iterable):
        raise TypeError(f"ambiguous_on must be a list of {_STATUSES}, but is {ambiguous_on!r}")
    statuses = list(ambiguous_on)
    for status in statuses:
        if not isinstance(status, int) or not 400 <= status <= 599:
            raise ValueError(f"ambiguous_on must list {_STATUSES}, but has {status!r}")
    return Ambiguity(ambiguous, frozenset(statuses))


def check_status(current: Attempt, status: int, error: BaseException | None, ambiguity: Ambiguity) -> bool:
    """Whether the status leaves the outcome unknown, and must never be stored. Warns if a doubtful status does not."""
    operation = current._settings.begin.address.operation
    if status in (ambiguity.statuses or ()) or _check_forwarded(operation, status, error):
        return True
    should_warn = ambiguity.statuses is None and ambiguity.policy != "retry" and not current._repeatable
    if should_warn and status in RETRY_STATUSES and error is not None and not is_control_flow(error):
        # The text has the class and the status, so that the application's own errors do not use up the warning.
        log_once(operation, _FREED.format(status=status, kind=type(error).__name__))
    return False


def _check_forwarded(operation: str, status: int, error: BaseException | None) -> bool:
    """Whether an error handler copied a temporary status from another call's error.

    That status describes only that call, which may still be running after a 409. Warns of any copied 4xx but a decline.
    """
    if not 400 <= status < 500 or status == 402 or received_status_of(error) != status:
        return False
    is_unknown = status == 409 or status in RETRY_STATUSES
    text = _FORWARDED.format("its outcome is unknown" if is_unknown else "retries will get that response")
    log_once(operation, text + _IDENTITY_SERVICE if status == 401 else text, status)
    return is_unknown
