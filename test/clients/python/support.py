"""Helpers that several test files share."""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import httpx
import uvicorn

import onceward
from onceward.v1.idempotency_pb2 import GetRequest
from onceward.v1.idempotency_pb2_grpc import IdempotencyServiceStub
from onceward.v1.types_pb2 import Record

LONG_LEASE = {"repeatable": True, "lease_time": 300, "wait": 60}
"""With these options, a retry succeeds only if the failed attempt has ended its lease."""


def until(holds: Callable[[], bool]) -> None:
    """Waits for something that happens soon."""
    end = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < end
        time.sleep(0.01)


@contextlib.asynccontextmanager
async def serving(app):
    """Serves an application on ASGI, and gives a client for it."""
    server = uvicorn.Server(uvicorn.Config(app, port=0, log_level="critical"))
    running = asyncio.create_task(server.serve())
    while not server.started:  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    port = server.servers[0].sockets[0].getsockname()[1]
    async with httpx.AsyncClient(
        base_url=f"http://127.0.0.1:{port}",
        headers={"user": "alice"},
        timeout=60,
        limits=httpx.Limits(max_keepalive_connections=0),
    ) as http:
        yield http
    server.should_exit = True
    await running


@contextlib.contextmanager
def serving_grpc(
    client: onceward.Client, handler: grpc.RpcMethodHandler, **options
) -> Iterator[Callable[[str], grpc.Call]]:
    """Serves a guarded gRPC method, and gives a function that calls it with a key."""
    method = onceward.grpc.Method(bytes.decode, **options)
    guard = onceward.grpc.Once(client, {"/Pay/Charge": method}, lambda context: "alice", wait=0)
    service = grpc.method_handlers_generic_handler("Pay", {"Charge": handler})
    server = grpc.server(ThreadPoolExecutor(1), [service], [guard])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
            yield lambda key: channel.unary_unary("/Pay/Charge").future(key.encode())
    finally:
        server.stop(None)


def record_of(operation: str, key: str) -> Record:
    with grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"]) as channel:
        request = GetRequest(address={"operation": operation, "key": key})
        return IdempotencyServiceStub(channel).Get(request, timeout=60).record


def insert(ref: str) -> str:
    return f"INSERT INTO payments (ref, cents) VALUES ('{ref}', 100)"


def postgres_url(driver: str = "psycopg") -> str:
    encoding = "&client_encoding=utf8" if driver == "psycopg" else ""
    return f"postgresql+{driver}://test@/postgres?host={os.environ['TEST_POSTGRES']}{encoding}"


def example(name: str, page: str = "frameworks.md", marker: str = "tried") -> str:
    """A code block of one of the client's pages."""
    text = (Path(__file__).parents[3] / "clients/python" / page).read_text()
    return text.split(f"<!-- {marker}: {name} -->\n```python\n")[1].split("```")[0]


@contextlib.contextmanager
def running(*module: str, **options) -> Iterator[subprocess.Popen]:
    """Runs `python -m` in its own process group, and kills that group afterwards."""
    command = [sys.executable, "-m", *module]
    with subprocess.Popen(command, cwd=Path(__file__).parent, start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)
