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

_SIGN_PAUSE = 0.5
"""The time between signs that a message is being worked on. Its consumer's ack_wait has to be longer."""


class Message(Protocol):
    """A message of nats-py, as far as it is used here: this package does not depend on it."""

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
    """Runs the effect of a message once, and tells the server what becomes of the message.

    The key is the message's id, such as its header Nats-Msg-Id. While the effect runs the message is not delivered
    again, if the consumer's `ack_wait` is 2 s or longer.

    The verdict needs no action, but say somewhere that a message is `DEAD`: the server does not deliver it again.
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
    """Says again and again that the message is being worked on."""

    async def sign() -> None:
        while True:
            await asyncio.sleep(_SIGN_PAUSE)
            with contextlib.suppress(Exception):  # Without it the message comes again, and finds that the effect runs.
                await message.in_progress()

    signing = asyncio.create_task(sign())
    try:
        yield
    finally:
        signing.cancel()
        await asyncio.wait((signing,))
