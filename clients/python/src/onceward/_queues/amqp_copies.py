"""Publishes copies of RabbitMQ messages on a connection of their own.

During a memory or disk alarm the broker stops reading from a connection that publishes. On the consumer's connection
that would also stop its acknowledgements, which are what ends the alarm.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import Any

import aiormq
from aio_pika.abc import AbstractIncomingMessage, DeliveryMode
from aiormq import spec
from aiormq.abc import AbstractChannel, AbstractConnection

_CONNECT_TIMEOUT = 10.0
_CLOSE_TIMEOUT = 2.0


class Copies:
    """Connects at the first copy, with the URL and TLS settings of the consumer's connection."""

    def __init__(self) -> None:
        self._connection: AbstractConnection | None = None
        self._channel: AbstractChannel | None = None
        self._is_closed = False
        # aiormq matches a returned message to its publish by the message id, which duplicates share.
        self._publishing = asyncio.Lock()

    async def publish(
        self, message: AbstractIncomingMessage, queue: str, headers: dict[str, Any], *, expires: bool
    ) -> None:
        """Returns once the queue has the copy."""
        properties = message.properties
        properties.headers = headers
        properties.delivery_mode = DeliveryMode.PERSISTENT.value
        properties.user_id = None  # The broker rejects any user but the publisher.
        if not expires:
            properties.expiration = None
        async with self._publishing:
            channel = await self._open(message.channel)
            reply = await channel.basic_publish(message.body, routing_key=queue, properties=properties, mandatory=True)
        if not isinstance(reply, spec.Basic.Ack):
            raise LookupError(f"the queue {queue} does not exist")

    async def _open(self, consuming: AbstractChannel) -> AbstractChannel:
        if self._is_closed:
            raise ConnectionError("the consumer has stopped")
        if self._channel is None or self._channel.is_closed:
            await self._disconnect()
            try:
                self._channel = await asyncio.wait_for(self._connect(consuming.connection), _CONNECT_TIMEOUT)
            except Exception as error:  # Such as at the user's connection limit.
                text = "could not open a second connection, so a broker alarm would block this consumer: %r"
                logging.getLogger("onceward").warning(text, error)
                self._channel = consuming
        return self._channel

    async def _connect(self, like: AbstractConnection) -> AbstractChannel:
        self._connection = await aiormq.connect(like.url, context=getattr(like, "ssl_context", None))
        return await self._connection.channel(publisher_confirms=True)

    async def close(self) -> None:
        """Fails the copies that are still waiting."""
        self._is_closed = True
        await self._disconnect()

    async def _disconnect(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            with contextlib.suppress(Exception):  # The broker does not respond on a blocked connection.
                await asyncio.wait_for(connection.close(), _CLOSE_TIMEOUT)
