"""Handles messages of NATS JetStream once."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import TYPE_CHECKING, Protocol

from ._client import AsyncClient
from ._handle import Action, Verdict
from ._options import Key, Options

if TYPE_CHECKING:
    from typing_extensions import TypeVarTuple, Unpack

    Ts = TypeVarTuple("Ts")

_KEEPALIVE_INTERVAL = 0.5
"""The interval between in-progress acknowledgements, in seconds. The consumer's ack_wait must be longer."""


class Message(Protocol):
    """The part of a nats-py message that this module uses, so that it does not depend on nats-py."""

    async def ack(self) -> None: ...
    async def nak(self, delay: float | None = None) -> None: ...
    async def in_progress(self) -> None: ...
    async def term(self) -> None: ...


async def handle(
    client: AsyncClient,
    operation: str,
    key: Key,
    message: Message,
    effect: Callable[[Unpack[Ts]], Awaitable[object]],
    *args: Unpack[Ts],
    **options: Unpack[Options],
) -> Verdict:
    """Runs the effect of a message once, and then acknowledges, delays or terminates the message.

    Use the message's id as the key, such as its Nats-Msg-Id header. The message is not redelivered while the effect
    runs, provided that the consumer's `ack_wait` is at least 2 s.

    The returned verdict needs no action. Log it if it is `DEAD`, because the server never redelivers that message.
    """
    async with _kept_alive(message):
        verdict = await client.handle(operation, key, effect, *args, **options)
    if verdict.action is Action.ACK:
        await message.ack()
    elif verdict.action is Action.LATER:
        await message.nak(verdict.delay)
    else:
        await message.term()
    return verdict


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
