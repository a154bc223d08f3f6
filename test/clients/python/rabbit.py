"""A queue on the real RabbitMQ at TEST_RABBITMQ, and its consumers."""

import asyncio
import contextlib
import inspect
import json
import os
import time
from asyncio.subprocess import PIPE
from uuid import uuid4

import aio_pika

import onceward

URL = os.environ["TEST_RABBITMQ"]
QUORUM = {"x-queue-type": "quorum", "x-delivery-limit": 2}
"""The broker drops a message after its third delivery, so a consumer that requeues loses it."""


async def eventually(holds) -> None:
    end = time.monotonic() + 120
    while not (await result if inspect.isawaitable(result := holds()) else result):
        assert time.monotonic() < end
        await asyncio.sleep(0.02)


class Rabbit:
    def __init__(self, client, channel):
        self.client, self.channel = client, channel
        self.name = f"orders-{uuid4().hex}"
        self.dead = f"{self.name}.dead"
        self.runs, self.applied = [], []
        self.stop = asyncio.Event()

    async def declare(self):
        await self.channel.declare_queue(self.name, durable=True, arguments=QUORUM)
        await self.channel.declare_queue(self.dead, durable=True)

    async def send(self, *bodies, **properties):
        for body in bodies:
            message = aio_pika.Message(body if isinstance(body, bytes) else body.encode(), **properties)
            await self.channel.default_exchange.publish(message, self.name)

    async def count(self, name):
        """The messages that no consumer holds."""
        return (await self.channel.declare_queue(name, passive=True)).declaration_result.message_count

    async def is_empty(self):
        """Also counts the messages that a consumer holds."""
        lookup = f'{{ok, Q}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"{self.name}">>))'
        count = "element(2, ra:consistent_query(amqqueue:get_pid(Q), fun rabbit_fifo:query_messages_total/1))"
        return await _evaluate(f"{lookup}, {count}") == "{ok, 0}"

    async def has(self, left=0, dead=0):
        return (await self.count(self.name), await self.count(self.dead)) == (left, dead)

    async def dead_letters(self, count):
        """Waits for that many, and returns them by body."""
        await eventually(lambda: self.has(dead=count))
        queue = await self.channel.get_queue(self.dead)
        return {message.body.decode(): message for message in [await queue.get(no_ack=True) for _ in range(count)]}

    async def consume(self, effect=None, connect=aio_pika.connect, url=URL, **options):
        async def apply(message):
            self.runs.append(message)
            if effect is not None and inspect.isawaitable(result := effect(message)):
                await result
            self.applied.append(message.body[:20].decode())

        async with await connect(url) as connection:
            queue = await (await connection.channel()).get_queue(self.name)
            options = {"dead_letters": self.dead, "stop": self.stop} | options
            await onceward.rabbitmq.consume(self.client, queue, apply, **options)

    @contextlib.asynccontextmanager
    async def consuming(self, effect=None, left=0, **options):
        """Runs a consumer during the block, and then checks how many messages it has left in the queue."""
        self.stop = asyncio.Event()
        task = asyncio.create_task(self.consume(effect, **options))
        try:
            yield task
        finally:
            self.stop.set()
            await task
        await self.leaves(left)

    async def leaves(self, count):
        async def holds():
            return await self.count(self.name) == count

        await eventually(holds)

    async def applies(self, count):
        await eventually(lambda: len(self.applied) >= count)


@contextlib.asynccontextmanager
async def relay():
    """Gives another URL of the broker, and a function that cuts the connections made through it."""
    host, port = URL.rpartition("@")[2].split(":")
    writers = []

    async def pipe(reader, writer):
        with contextlib.suppress(ConnectionError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()

    async def serve(reader, writer):
        far_reader, far_writer = await asyncio.open_connection(host, int(port))
        writers.append(writer)
        await asyncio.gather(pipe(reader, far_writer), pipe(far_reader, writer))

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    yield f"{URL.rpartition(':')[0]}:{server.sockets[0].getsockname()[1]}", lambda: [w.close() for w in writers]
    server.close()


@contextlib.asynccontextmanager
async def memory_alarm():
    """Lowers the broker's memory limit during the block, so that it blocks connections that publish."""

    async def set_limit(share, alarms):
        async def has_alarms():
            return await _evaluate("length(rabbit_alarm:get_alarms())") == f"{{ok, {alarms}}}"

        await _evaluate(f"vm_memory_monitor:set_vm_memory_high_watermark({share})")
        await eventually(has_alarms)

    await set_limit(0.001, alarms=1)
    try:
        yield
    finally:
        await set_limit(0.4, alarms=0)


async def _evaluate(expression):
    process = await asyncio.create_subprocess_exec(*json.loads(os.environ["TEST_EVALUATE"]), stdin=PIPE, stdout=PIPE)
    return (await process.communicate(f"{expression}.\n".encode()))[0].decode().strip()
