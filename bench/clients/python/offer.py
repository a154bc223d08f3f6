"""Loads the asynchronous client, for a line `callers milliseconds` or a request of bench/overload/offer.ts."""

from __future__ import annotations

import asyncio
import itertools
import os
import sys
from array import array
from time import monotonic

from onceward import AsyncClient, NotRun, NotStored

SLOW_EFFECT = 15.0

client = AsyncClient(sys.argv[2])
started = itertools.count()


async def charge(key: str) -> dict[str, str | int]:
    """An effect that returns what a payment would."""
    if key.startswith("slow"):
        await asyncio.sleep(SLOW_EFFECT)
    return {"id": key, "currency": "EUR", "cents": 1299}


async def pair(prefix: str = "") -> None:
    """Runs the effect for a new key."""
    key = f"{prefix}{os.getpid()}-{next(started)}"
    await client.once("charge", key, charge, key)


async def burst(callers: int, milliseconds: int) -> str:
    """Runs concurrent callers in closed loops."""
    until = monotonic() + milliseconds / 1000

    async def call() -> int:
        made = 0
        while monotonic() < until:
            await pair()
            made += 1
        return made

    return str(sum(await asyncio.gather(*(call() for _ in range(callers)))))


async def offer(slow: int, high: int, high_rate: int, low: int, low_rate: int) -> str:
    """Starts calls on a schedule."""
    results = array("i", [0]) * (high + low)
    running: set[asyncio.Task[None]] = set()

    async def call(n: int, due: float) -> None:
        try:
            await pair("slow" if n < slow else "")
        except NotRun as error:
            results[n] = 1 if error.retry_after else 2
        except NotStored:
            results[n] = 2
        results[n] += 3 * max(0, int((monotonic() - due) * 1000))

    start = turn = monotonic()
    for n in range(high + low):
        due = start + min(n, high) / high_rate + max(0, n - high) / low_rate
        if due > turn:  # Each turn of the event loop starts the calls that were due when it began.
            await asyncio.sleep(due - monotonic())
            turn = monotonic()
        task = asyncio.create_task(call(n, due))
        running.add(task)
        task.add_done_callback(running.discard)
    await asyncio.gather(*running)
    return " ".join(map(str, results))


async def main() -> None:
    """Responds to each line of the input."""
    print("ready", flush=True)
    while numbers := [int(word) for word in (await asyncio.to_thread(sys.stdin.readline)).split()]:
        print(await (burst(*numbers) if len(numbers) == 2 else offer(*numbers)), flush=True)


asyncio.run(main())
