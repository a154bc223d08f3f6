"""Handles messages of NATS JetStream once."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Protocol, TypeVar, TypeVarTuple, Unpack

from ._client import AsyncClient
from ._consumer import DeadLetter, reason_of
from ._errors import NotRun, Outcome, log_once
from ._handle import Action, Verdict
from ._options import Key, Options, settings_of
from ._queues.delivery import OPERATION_HEADER, REASON_HEADER, RECORD_KEY_HEADER

Ts = TypeVarTuple("Ts")
M = TypeVar("M", bound="Message")

_DELAY = 5.0
"""The redelivery delay after a wrong option or a failed dead letter, in seconds."""
_WRONG_OPTION = "an option is wrong for the key %r, so such messages are delayed until it is fixed: %s"
_KEEPALIVE_INTERVAL = 0.5
"""The interval between in-progress acknowledgements, in seconds. The consumer's ack_wait must be longer."""


class Message(Protocol):
    """The part of a nats-py message that this module uses, so that it does not depend on nats-py."""

    async def ack(self) -> None: ...
    async def nak(self, delay: float | None = None) -> None: ...
    async def in_progress(self) -> None: ...
    async def term(self) -> None: ...


async def handle(  # noqa: UP047  # `M` and `Ts` are released names.
    client: AsyncClient,
    operation: str,
    key: Key,
    message: M,
    effect: Callable[[*Ts], Awaitable[object]],
    *args: *Ts,
    dead_letters: Callable[[M, DeadLetter], object],
    **options: Unpack[Options],
) -> Verdict:
    """Runs the effect of a message once, and then acknowledges, delays or terminates the message.

    Use the message's id as the key, such as its Nats-Msg-Id header. The message is not redelivered while the effect
    runs, provided that the consumer's `ack_wait` is at least 2 s.

    `dead_letters(message, letter)` must store a message that cannot be processed or has failed permanently, because the
    server never redelivers it. It may be async. If it raises, or if an option is wrong, the message is delayed instead.
    JetStream drops a copy that keeps its Nats-* headers: docs/reference/consumers.md has a function that removes them.
    The returned verdict needs no action.
    """
    if not callable(dead_letters):
        raise TypeError("dead_letters must be a function that stores a message that cannot be processed")
    async with _kept_alive(message):
        verdict = await client.handle(operation, key, effect, *args, **options)
        is_dead = verdict.action is Action.DEAD
        if is_dead and verdict.outcome is Outcome.REFUSED and _record_key(key):
            log_once(operation, _WRONG_OPTION, key, verdict.error)
            verdict = Verdict(Action.LATER, _DELAY, verdict.error)
        elif is_dead or verdict.outcome is Outcome.FAILED:
            try:
                if inspect.isawaitable(stored := dead_letters(message, _letter_of(operation, key, verdict))):
                    await stored
            except Exception as error:
                log_once(operation, "dead_letters failed, so messages are delayed until it succeeds: %r", error)
                verdict = Verdict(Action.LATER, _DELAY, error)
    if verdict.action is Action.ACK:
        await message.ack()
    elif verdict.action is Action.LATER:
        await message.nak(verdict.delay)
    else:
        await message.term()
    return verdict


def _record_key(key: Key) -> str:
    """The key as the sidecar gets it. Empty if it is invalid."""
    try:
        return settings_of("", key).begin.address.key
    except NotRun:
        return ""


def _letter_of(operation: str, key: Key, verdict: Verdict) -> DeadLetter:
    key, reason = _record_key(key), reason_of(verdict.outcome, verdict.error)
    # A line break would end a NATS header.
    headers = {REASON_HEADER: " ".join(reason.split()), OPERATION_HEADER: operation}
    return DeadLetter(key, reason, headers | ({RECORD_KEY_HEADER: key} if key.isprintable() and key else {}))


@contextlib.asynccontextmanager
async def _kept_alive(message: Message) -> AsyncIterator[None]:
    """Sends in-progress acknowledgements while the block runs."""

    async def keep_alive() -> None:
        while True:
            await asyncio.sleep(_KEEPALIVE_INTERVAL)
            with contextlib.suppress(Exception):  # If this fails, the redelivery finds the effect in progress.
                await message.in_progress()

    task = asyncio.create_task(keep_alive())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait((task,))
