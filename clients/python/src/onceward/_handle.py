"""Decides what to do with a queue message, based on how its effect ended."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from enum import Enum
from time import monotonic
from typing import Any

from ._errors import Fatal, NotRun, NotStored, Outcome, Retryable
from ._once import run_once
from ._options import Duration, Key, seconds_of, settings_of
from ._transport.sidecar import Sidecar
from .v1.idempotency_pb2 import BeginRequest

_LATER_PAUSE = 1.0
"""The minimum redelivery delay, in seconds. A longer delay from the sidecar or a `Retryable` takes precedence."""
_PAUSE_MAX = 60.0
"""The longest pause between retries, in seconds."""


class Action(str, Enum):
    """What to do with a message."""

    ACK = "ack"
    """Acknowledge the message: its effect succeeded now or earlier, failed permanently, or is stale."""
    LATER = "later"
    """Redeliver the message after the verdict's `delay`."""
    DEAD = "dead"
    """Dead-letter the message, because a redelivery would not help."""

    __str__ = str.__str__


@dataclass(frozen=True)
class Verdict:
    """The result of `handle`: what to do with the message, and why."""

    action: Action
    delay: float = 0.0
    """The delay before a redelivery, in seconds."""
    error: Exception | None = None
    """The reason. With `ACK`, it is set if the effect failed permanently, was stale, or its result was not stored."""

    @property
    def outcome(self) -> Outcome:
        """The reason for the action, such as `DONE`, `FAILED` or `GAP`. `UNKNOWN` if the effect raised an error."""
        if self.error is None:
            return Outcome.DONE
        if isinstance(self.error, (NotRun, NotStored)):
            return self.error.outcome
        if isinstance(self.error, Retryable):
            return Outcome.RETRYABLE
        return Outcome.FAILED if isinstance(self.error, Fatal) else Outcome.UNKNOWN


def verdict_of(error: Exception | None) -> Verdict:
    """Converts the error of a run to a verdict. None means that the effect succeeded."""
    action, delay = Action.LATER, _LATER_PAUSE
    if isinstance(error, Fatal) and error.not_stored is not None:
        error = error.not_stored
    if isinstance(error, NotStored):
        # Redeliver after an unconfirmed Complete: nothing else would end the attempt, which blocks its stream.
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


Pause = Callable[[Verdict], Awaitable[bool]]
"""Waits before the retry of a `LATER`. Returns False if the caller wants to stop instead."""


def pause_unless(stop: asyncio.Event | threading.Event | None, is_blocking: bool) -> Pause:
    """Returns a pause that ends early when `stop` is set."""
    kind = threading.Event if is_blocking else asyncio.Event
    if stop is not None and not isinstance(stop, kind):
        raise TypeError(f"stop must be of type {'threading' if is_blocking else 'asyncio'}.Event for this client")

    async def pause(verdict: Verdict) -> bool:
        # An operator may end a long backoff early, so try again within a minute. If the backoff still applies, the
        # sidecar returns the remaining delay.
        seconds, event = min(verdict.delay, _PAUSE_MAX), stop or kind()
        if isinstance(event, threading.Event):
            return not event.wait(seconds)
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(event.wait(), seconds)
        return not event.is_set()

    return pause


async def handle_message(
    sidecar: Callable[[], Sidecar],
    address: tuple[str, Key],
    effect: Callable[..., Any],
    args: tuple[Any, ...],
    options: Mapping[str, Any],
    *,
    retry_for: Duration,
    pause: Pause,
) -> Verdict:
    """Runs the effect of the message with that operation and key, and retries a `LATER` for up to `retry_for`.

    Once the effect's outcome is known, only its Complete is retried: after an outage, a Begin would find the lease
    lapsed and report the outcome as unknown.
    """
    seconds = seconds_of(retry_for)
    deadline, backoff = monotonic() + seconds, _LATER_PAUSE

    async def retry(verdict: Verdict) -> bool:
        return monotonic() + verdict.delay <= deadline and await pause(verdict)

    async def retry_complete(error: NotStored) -> bool:
        return (verdict := verdict_of(error)).action is Action.LATER and await retry(verdict)

    while True:
        settings = None
        try:
            settings = settings_of(*address, options)
            settings.is_message, settings.retry_complete = True, retry_complete
            await run_once(sidecar(), settings, effect, args)
            return verdict_of(None)
        except Exception as error:
            if settings is None and isinstance(error, (TypeError, ValueError)):  # Such as a misspelled option.
                return verdict_of(NotRun(Outcome.REFUSED, reason=str(error)))
            verdict = verdict_of(error)
        finally:
            # A Complete may still be sent later, by a commit hook. Retrying it there would block the caller's commit.
            if settings is not None:
                settings.retry_complete = None
        if not seconds or verdict.action is not Action.LATER or verdict.outcome is Outcome.GAP:
            return verdict
        if isinstance(verdict.error, NotStored):  # `retry_complete` has already given up.
            return verdict
        if settings is None:  # A function among the options has failed.
            return verdict_of(NotRun(Outcome.REFUSED, reason=str(verdict.error)))
        if verdict.outcome is Outcome.UNKNOWN and not isinstance(verdict.error, NotRun):
            if settings.begin.lapse_policy == BeginRequest.HOLD and settings.ask is None:
                return Verdict(Action.DEAD, error=verdict.error)
            verdict = replace(verdict, delay=backoff)
            backoff = min(2 * backoff, _PAUSE_MAX)
        if not await retry(verdict):
            return verdict
