"""The driver by which clients/conformance plays its scenarios: `conformance.py aio` or `conformance.py threads`.

It reads calls on its standard input and prints what came of each. With `lines` as a second argument, it plays one
scenario per line, each an object with `address` and `calls`.
"""

import asyncio
import json
import os
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPResponse
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import conformance_groups
import conformance_servers

import onceward
from onceward._consumer import Consumer
from onceward._queues.delivery import Delivery
from onceward._transport.runtime import run_blocking
from onceward.v1.types_pb2 import Ordering

Told = dict[str, Any]


class StatusHandler(BaseHTTPRequestHandler):
    """Responds with the status that the path names."""

    def do_GET(self) -> None:
        self.send_response(int(self.path[1:]))
        self.end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        pass


def received(status: int) -> HTTPResponse:
    """The response of a local server that sends that status."""
    with HTTPServer(("127.0.0.1", 0), StatusHandler) as server, ThreadPoolExecutor(1) as serving:
        serving.submit(server.handle_request)
        connection = HTTPConnection("127.0.0.1", server.server_port, timeout=30)
        connection.request("GET", f"/{status}")
        return connection.getresponse()


def end_of(effect: Told) -> Any:
    """How the effect ends, after whatever it does before."""
    if "fails" in effect:
        raise RuntimeError(effect["fails"])
    if "retryable" in effect:
        raise onceward.Retryable(effect["retryable"])
    if "fatal" in effect:
        raise onceward.Fatal(effect["fatal"])
    if "receives" in effect:
        response = received(effect["receives"])
        return [None, response] if effect.get("in_list") else response
    return object() if effect.get("unencodable") else str(effect["returns"])


def target_of(call: Told) -> onceward.Happened | bool:
    """What the target says when it is asked."""
    target = call["target"]
    if "fails" in target:
        raise RuntimeError(target["fails"])
    return onceward.Happened(target["returns"]) if target["happened"] else False


def options_of(call: Told) -> onceward.Options:
    """What the call asks for besides its effect."""
    options: onceward.Options = {}
    if "fingerprint" in call:
        options["fingerprint"] = call["fingerprint"]
    if "repeatable" in call:
        options["repeatable"] = call["repeatable"]
    if "retry_window_ms" in call:
        options["retry_window"] = call["retry_window_ms"] / 1000
    if "tombstone_ms" in call:
        options["tombstone"] = call["tombstone_ms"] / 1000
    if "exact_version" in call:
        options["stream"] = "versions"
        options["ordering"] = Ordering(mode=Ordering.EXACT, sequence=call["exact_version"])
    if "wait_ms" in call:
        options["wait"] = call["wait_ms"] / 1000
    if "stream" in call:
        options["stream"] = call["stream"]
        options["place"] = call["sequence"]
    if "target" in call:
        options["ask"] = lambda: target_of(call)
    return options


def told_of(error: Exception) -> Told:
    """An error as the scenarios have it."""
    if isinstance(error, onceward.NotRun):
        retry_after_ms = round(error.retry_after * 1000)
        return {"error": "not_run", "outcome": error.outcome, "retry_after_ms": retry_after_ms, "message": str(error)}
    if isinstance(error, onceward.NotStored):
        return {"error": "not_stored", "outcome": error.outcome}
    if isinstance(error, onceward.LeaseLost):
        return {"error": "lease_lost"}
    return {"error": "effect", "text": str(error)}


def verdict_of(verdict: onceward.Verdict, runs: list[bool]) -> Told:
    """What to do with a message, as the scenarios have it."""
    delay_ms = round(verdict.delay * 1000)
    return {"action": verdict.action, "outcome": verdict.outcome, "delay_ms": delay_ms, "effect_runs": len(runs)}


def effect_aio(effect: Told, runs: list[bool]) -> Callable[[], Awaitable[Any]]:
    """The effect as a function for AsyncClient."""

    async def run() -> Any:
        runs.append(True)
        try:
            await asyncio.sleep(effect.get("takes_ms", 0) / 1000)
            if effect.get("waits_until_lost"):
                await asyncio.Event().wait()
        except asyncio.CancelledError:
            assert onceward.attempt().lost
        if "checkpoint" in effect:
            await onceward.attempt().checkpoint(effect["checkpoint"])
        return end_of(effect)

    return run


async def once_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Makes one call of `once`."""
    runs: list[bool] = []
    run = effect_aio(call["effect"], runs)

    async def leave() -> Any:
        runs.append(True)
        caller.cancel()
        return end_of(call["effect"])

    effect = leave if call.get("leaves") else run
    caller = asyncio.ensure_future(client.once(call.get("operation", ""), call["key"], effect, **options_of(call)))
    try:
        told: Told = {"returns": await caller}
    except asyncio.CancelledError:
        told = {"returns": end_of(call["effect"])}  # asyncio gives a caller who has left nothing.
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


async def handle_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Handles one message."""
    runs: list[bool] = []
    effect = effect_aio(call["effect"], runs)
    operation, retry_for = call.get("operation", ""), call.get("retry_for_ms", 0) / 1000
    verdict = await client.handle(operation, call["key"], effect, retry_for=retry_for, **options_of(call))
    return verdict_of(verdict, runs)


async def consume(client: onceward.AsyncClient | onceward.Client, call: Told) -> Told:
    """Processes one message as a queue adapter with the default options does."""
    runs: list[bool] = []
    effect = (effect_aio if isinstance(client, onceward.AsyncClient) else effect_threads)(call["effect"], runs)

    async def never_retry(_: onceward.Verdict) -> bool:
        return False

    consumer: Consumer[None] = Consumer(client, lambda _: effect(), {})
    decision = await consumer.decide(Delivery(None, b"", {}, "queue", call["key"], {}), never_retry)
    return {"action": decision.action, "effect_runs": len(runs)}


async def workflow_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Runs one workflow."""
    runs: list[bool] = []
    flow = client.workflow(call["name"], call["key"], repeatable=call.get("repeatable", False))
    try:
        told: Told = {"returns": [await flow.step(s["name"], effect_aio(s["effect"], runs)) for s in call["steps"]]}
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


async def lease_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Holds a resource while something runs."""
    runs: list[bool] = []
    try:
        async with client.lease(call["resource"], call["ttl_ms"] / 1000, **options_of(call)):
            runs.append(True)
            if call.get("closes"):
                await client.close()
            if call["effect"].get("waits_until_lost"):
                await asyncio.Event().wait()
        told: Told = {"returns": end_of(call["effect"])}
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


def effect_threads(effect: Told, runs: list[bool]) -> Callable[[], Any]:
    """The effect as a function for Client."""

    def run() -> Any:
        runs.append(True)
        time.sleep(effect.get("takes_ms", 0) / 1000)
        while effect.get("waits_until_lost") and not onceward.attempt().lost:
            time.sleep(0.01)
        if "checkpoint" in effect:
            onceward.attempt().checkpoint(effect["checkpoint"])
        return end_of(effect)

    return run


def once_threads(client: onceward.Client, call: Told) -> Told:
    """Makes one call of `once`, whose caller cannot leave."""
    runs: list[bool] = []
    effect = effect_threads(call["effect"], runs)
    try:
        told: Told = {"returns": client.once(call.get("operation", ""), call["key"], effect, **options_of(call))}
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


def handle_threads(client: onceward.Client, call: Told) -> Told:
    """Handles one message."""
    runs: list[bool] = []
    effect = effect_threads(call["effect"], runs)
    operation, retry_for = call.get("operation", ""), call.get("retry_for_ms", 0) / 1000
    verdict = client.handle(operation, call["key"], effect, retry_for=retry_for, **options_of(call))
    return verdict_of(verdict, runs)


def consume_threads(client: onceward.Client, call: Told) -> Told:
    """The same as `consume`."""
    return run_blocking(consume(client, call))


def workflow_threads(client: onceward.Client, call: Told) -> Told:
    """Runs one workflow."""
    runs: list[bool] = []
    flow = client.workflow(call["name"], call["key"], repeatable=call.get("repeatable", False))
    try:
        told: Told = {"returns": [flow.step(s["name"], effect_threads(s["effect"], runs)) for s in call["steps"]]}
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


def lease_threads(client: onceward.Client, call: Told) -> Told:
    """Holds a resource while something runs, which has to ask whether it is lost."""
    runs: list[bool] = []
    try:
        with client.lease(call["resource"], call["ttl_ms"] / 1000, **options_of(call)) as lease:
            runs.append(True)
            if call.get("closes"):
                client.close()
            while call["effect"].get("waits_until_lost") and not lease.lost:
                time.sleep(0.01)
        told: Told = {"returns": end_of(call["effect"])}
    except Exception as error:
        told = told_of(error)
    return told | {"effect_runs": len(runs)}


AIO = {
    "lease": lease_aio,
    "once": once_aio,
    "ask": once_aio,
    "handle": handle_aio,
    "consume": consume,
    "workflow": workflow_aio,
    "group": conformance_groups.group_aio,
    "http": conformance_servers.http_aio,
    "grpc": conformance_servers.grpc_aio,
}
THREADS = {
    "lease": lease_threads,
    "once": once_threads,
    "ask": once_threads,
    "handle": handle_threads,
    "consume": consume_threads,
    "workflow": workflow_threads,
    "group": conformance_groups.group_threads,
    "http": conformance_servers.http_threads,
    "grpc": conformance_servers.grpc_threads,
}


async def play_aio(calls: list[Told]) -> list[Told]:
    """Makes all calls at once on one event loop."""
    async with onceward.AsyncClient() as client:
        return await asyncio.gather(*(AIO[kind](client, call) for asked in calls for kind, call in asked.items()))


def play_threads(calls: list[Told]) -> list[Told]:
    """Makes each call in a thread of its own."""
    sys.setswitchinterval(0.1)  # Each of thousands of threads wakes up this often to ask for the GIL.
    with onceward.Client() as client, ThreadPoolExecutor(len(calls)) as threads:
        return list(threads.map(lambda asked: next(THREADS[kind](client, call) for kind, call in asked.items()), calls))


def play(calls: list[Told]) -> None:
    """Prints the results of the client that the first argument names."""
    print(json.dumps(asyncio.run(play_aio(calls)) if sys.argv[1:2] == ["aio"] else play_threads(calls)), flush=True)


if __name__ == "__main__":
    if sys.argv[2:] == ["lines"]:
        for scenario in map(json.loads, sys.stdin):
            os.environ["ONCEWARD_ADDRESS"] = scenario["address"]
            play(scenario["calls"])
    else:
        play(json.load(sys.stdin))
