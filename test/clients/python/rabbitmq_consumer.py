"""The RabbitMQ adapter as a process. With HOLD=1 the effect is a plain insert that is not repeatable."""

import asyncio
import json
import os

import aio_pika
import asyncpg
from aio_pika.abc import AbstractIncomingMessage

import onceward

REPEATABLE = "HOLD" not in os.environ


async def main() -> None:
    database = await asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=1, max_size=16, ssl=False)

    async def apply(message: AbstractIncomingMessage) -> None:
        insert = "INSERT INTO orders (id) VALUES ($1)", json.loads(message.body)["id"]
        async with database.acquire() as connection:
            if REPEATABLE:
                await onceward.attempt().in_tx(connection, connection.execute, *insert)
            else:
                await connection.execute(*insert)

    channel = await (await aio_pika.connect_robust(os.environ["AMQP_URL"])).channel()
    queue = await channel.get_queue(os.environ["QUEUE"])
    client, dead_letters = onceward.AsyncClient(), os.environ["DEAD_LETTERS"]
    await onceward.rabbitmq.consume(client, queue, apply, dead_letters=dead_letters, repeatable=REPEATABLE)


asyncio.run(main())
