"""Moves dead letters back to their queues.

Usage: python rabbitmq.py URL DEAD_LETTER_QUEUE
"""

import asyncio
import json
import sys

import aio_pika


async def main(url: str, name: str) -> None:
    sent = skipped = 0
    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel(on_return_raises=True)
        queue = await channel.declare_queue(name, passive=True)
        # Stop at the current end, or a message that fails again would be sent back again.
        for _ in range(queue.declaration_result.message_count or 0):
            if (letter := await queue.get(fail=False)) is None:
                break
            if not isinstance(origin := letter.headers.get("onceward-origin"), str):
                skipped += 1  # It returns to the queue when the connection closes.
                continue
            await channel.default_exchange.publish(letter, json.loads(origin)["queue"])
            await letter.ack()
            sent += 1
            print(f"sent {letter.headers.get('onceward-key')!r}", file=sys.stderr)
    print(f"sent {sent}, skipped {skipped} without an origin")


asyncio.run(main(*sys.argv[1:]))
