"""Cancellation, event loops, threads and forks."""

import asyncio
import subprocess
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest
from support import record_of, until

import onceward


async def test_a_caller_who_leaves(aclient: onceward.AsyncClient, key: str) -> None:
    """What has run meanwhile is stored, and a detached effect goes on."""

    async def effect() -> str:
        caller.cancel()
        await asyncio.sleep(0.01)
        return "receipt"

    caller = asyncio.ensure_future(aclient.once("charge", key, effect, detached=True))
    with pytest.raises(asyncio.CancelledError):
        await caller
    assert await aclient.once("charge", key, effect) == "receipt"


async def test_a_detached_effect_waits_quietly_under_anyio(aclient: onceward.AsyncClient, key: str) -> None:
    """AnyIO repeats its cancellation in every turn of the loop, as long as the task is not shielded."""
    cancellations = 0

    class Counted(asyncio.Task):
        def cancel(self, msg=None):
            nonlocal cancellations
            cancellations += 1
            return super().cancel(msg)

    async def effect() -> str:
        scope.cancel()
        for _ in range(100):
            await asyncio.sleep(0)
        return "receipt"

    async def call() -> None:
        with scope:
            await aclient.once("charge", key, effect, detached=True)

    scope = anyio.CancelScope()
    await Counted(call())
    assert scope.cancelled_caught
    assert 1 <= cancellations <= 3
    assert await aclient.once("charge", key, effect) == "receipt"


async def test_a_caller_who_has_less_time_than_the_lease(aclient: onceward.AsyncClient, key: str) -> None:
    """The error says what to change."""
    running = asyncio.Event()

    async def effect() -> None:
        running.set()
        await asyncio.Event().wait()

    first = asyncio.ensure_future(aclient.once("charge", key, effect))
    await running.wait()
    with pytest.raises(onceward.NotRun, match="retry later, or set a shorter lease_time"):
        await aclient.once("charge", key, asyncio.sleep, 0, wait=0.1)
    with pytest.raises(TimeoutError) as late:
        await asyncio.wait_for(aclient.once("charge", key, asyncio.sleep, 0, wait=1), 0.3)
    assert "shorter lease_time" in "".join(traceback.format_exception(late.value))
    first.cancel()


async def test_a_cancelled_effect_saves_its_cause(aclient: onceward.AsyncClient, key: str) -> None:
    """A timeout around `once` does not look like a crash."""
    running = asyncio.Event()

    async def effect() -> None:
        running.set()
        await asyncio.Event().wait()

    caller = asyncio.ensure_future(aclient.once("charge", key, effect))
    await running.wait()
    caller.cancel()
    await asyncio.to_thread(until, lambda: record_of("charge", key).HasField("checkpoint"))
    assert record_of("charge", key).checkpoint.name == "onceward:cause effect failed with CancelledError"


async def test_a_caller_who_leaves_before(aclient: onceward.AsyncClient, key: str) -> None:
    """An attempt that has started for nobody is given back."""
    caller = asyncio.ensure_future(aclient.once("charge", key, asyncio.sleep, 0))
    await asyncio.sleep(0)
    caller.cancel()
    with pytest.raises(asyncio.CancelledError):
        await caller

    async def effect() -> str:
        return "receipt"

    assert await aclient.once("charge", key, effect, wait=5) == "receipt"


def test_a_client_that_outlives_its_loop(key: str) -> None:
    """A global AsyncClient is used by one loop after the other."""
    client = onceward.AsyncClient()

    async def effect() -> str:
        return "receipt"

    async def charge() -> str:
        return await client.once("charge", key, effect)

    assert asyncio.run(charge()) == asyncio.run(charge()) == "receipt"


def test_many_threads_at_once(client: onceward.Client, key: str) -> None:
    """They get one result."""
    runs = []
    with ThreadPoolExecutor(16) as threads:
        results = set(threads.map(lambda _: client.once("charge", key, lambda: runs.append(1) or "receipt"), range(64)))
    assert (results, runs) == ({"receipt"}, [1])


PRELOADED = """
import multiprocessing, onceward, sys
client = onceward.Client()

def charge(key):
    return client.once("charge", key, lambda: "receipt")

with multiprocessing.get_context("fork").Pool(2) as pool:
    assert pool.map(charge, [sys.argv[1]] * 2) == ["receipt", "receipt"]
assert charge(sys.argv[1]) == "receipt"
"""


def test_a_fork_before_the_first_call(key: str) -> None:
    """Each process has a connection of its own."""
    subprocess.run([sys.executable, "-c", PRELOADED, key], check=True, timeout=60)
