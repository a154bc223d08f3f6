"""The page's code, a provider that deduplicates nothing, and an operator."""

import asyncio
import importlib
import inspect
import json
import os
import re
import sys
import threading
import time
import uuid
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import grpc

from onceward.v1.admin_pb2 import ListRecordsRequest
from onceward.v1.admin_pb2_grpc import AdminServiceStub
from onceward.v1.idempotency_pb2 import GetRequest, RenewRequest, RenewResponse
from onceward.v1.idempotency_pb2_grpc import IdempotencyServiceStub
from onceward.v1.types_pb2 import Record, RecordAddress

BLOCKS = Path(os.environ["TEST_BLOCKS"])
MODULES = ("effects", "agent", "refunds")
WAIT_SECONDS_MAX = 120
"""Only ends a test that hangs."""

UNPROTECTED = (
    "def reference()",
    """from types import SimpleNamespace
async def unprotected(operation, key, effect, *args, **options):
    return SimpleNamespace(status=onceward.Status.DONE, result=await effect(*args), replayed=False, error=None)
client.try_once = unprotected
def reference()""",
)
NO_ATTEMPT = ('onceward.attempt().downstream_key_of("refund")', '"none"')
WITHOUT_ONCE = (UNPROTECTED, NO_ATTEMPT)
"""The edits of a control, which calls the provider directly."""
PATIENT = ("timeout=20", "timeout=600")
"""For a test that delays the provider's response, however slow the machine is."""


async def eventually(check):
    """Polls until `check` returns something true, and returns that."""
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while True:
        value = check()
        if value := await value if inspect.isawaitable(value) else value:
            return value
        assert time.monotonic() < deadline, f"timed out waiting for {inspect.getsource(check)}"
        await asyncio.sleep(0.05)


async def execute(*command, env=None) -> str:
    process = await asyncio.create_subprocess_exec(
        *command, env={**os.environ, **(env or {})}, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT
    )
    output = (await process.communicate())[0].decode()
    assert process.returncode == 0, output
    return output


class Provider(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.refunds = []
        self.refusals = 0
        self.refuses = False
        self.has_lookup = True
        self.next_fault = None
        """The next request is dropped before its refund with "lose request", and after it with "lose response"."""
        self.responds = threading.Event()
        """While it is clear, refunds are made but not confirmed."""
        self.responds.set()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        provider = self.server
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        fault, provider.next_fault = provider.next_fault, None
        if provider.refuses:
            provider.refusals += 1
            self.respond(402, {})
        elif fault != "lose request":
            refund = {**request, "id": f"re_{len(provider.refunds) + 1}"}
            provider.refunds.append(refund)
            provider.responds.wait()
            if fault != "lose response":
                self.respond(200, {"id": refund["id"]})

    def do_GET(self):
        [reference] = parse_qs(urlsplit(self.path).query)["reference"]
        found = [refund for refund in self.server.refunds if refund["reference"] == reference]
        self.respond(200, found if self.server.has_lookup else [])

    def respond(self, status, value):
        body = json.dumps(value).encode()
        with suppress(ConnectionError):  # The caller was killed or cancelled.
            self.send_response(status)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


class Lab:
    """One test's copy of the page, with its own provider and user. All tests share the sidecar."""

    def __init__(self, folder: Path):
        self.folder = folder
        self.user = f"u-{uuid.uuid4().hex}"
        self.provider = Provider()
        self._processes = []
        self._channel = grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"])
        self._sidecar = IdempotencyServiceStub(self._channel)
        threading.Thread(target=self.provider.serve_forever, args=[0.02], daemon=True).start()

    def load(self, module: str, *edits: tuple[str, str]):
        """Imports a block of the page. Each edit replaces a text that occurs once in the page's code."""
        sources = {name: (BLOCKS / f"{name}.py").read_text() for name in MODULES}
        for old, new in edits:
            assert sum(source.count(old) for source in sources.values()) == 1, old
            sources = {name: source.replace(old, new) for name, source in sources.items()}
        for name, source in sources.items():
            (self.folder / f"{name}.py").write_text(source)
        importlib.invalidate_caches()
        return importlib.import_module(module)

    async def spawn(self, script: str, *args: str):
        """Runs a file of this folder with the loaded code. It must exit when its stdin closes."""
        env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(self.folder), os.environ["PYTHONPATH"]])}
        path = Path(__file__).with_name(script)
        process = await asyncio.create_subprocess_exec(
            sys.executable, path, *args, env=env, stdin=asyncio.subprocess.PIPE
        )
        self._processes.append(process)
        return process

    def record(self, key: str):
        response = self._sidecar.Get(GetRequest(address=RecordAddress(namespace="shop", operation="refund", key=key)))
        return response.record if response.found else None

    def end_lease(self, key: str):
        """Replaces the wait for a lease to expire. A control has no record."""
        listing = ListRecordsRequest(namespace="shop", states=[Record.IN_PROGRESS])
        for record in AdminServiceStub(self._channel).ListRecords(listing).records:
            if record.address.key == key:
                request = RenewRequest(address=record.address, fencing_token=record.fencing_token, end_lease=True)
                assert self._sidecar.Renew(request).outcome == RenewResponse.RENEWED

    def advance_days(self, days: int):
        """Moves the sidecar's clock, but not Temporal's."""
        clock = Path(os.environ["TEST_CLOCK_FILE"])
        clock.with_suffix(".next").write_text(str(int(clock.read_text()) + days * 86_400_000))
        clock.with_suffix(".next").replace(clock)

    async def resolve(self, key: str, decision: str | None = None) -> str:
        """Runs the page's commands, with `decision` as the second line of `resolve`. Returns the reference."""
        shown = await self._paste((BLOCKS / "inspect").read_text(), KEY=key)
        fields = dict(re.findall(r"^(\S.*?)  +(.*)$", shown, re.MULTILINE))
        first, second = (BLOCKS / "resolve").read_text().splitlines()
        assert "RESOLVED" in await self._paste(f"{first}\n{decision or second}", KEY=key, SEEN=fields["token"])
        return fields["downstream key"]

    async def forget(self, key: str):
        assert "FORGOTTEN" in await self._paste((BLOCKS / "forget").read_text(), KEY=key)

    async def _paste(self, command: str, **env: str) -> str:
        return await execute("sh", "-ec", f'onceward() {{ "$TEST_NODE" "$TEST_ONCEWARD" "$@"; }}\n{command}', env=env)

    async def close(self):
        for process in self._processes:
            await kill(process)
        self.provider.responds.set()
        if effects := sys.modules.get("effects"):
            await effects.client.close()
            await effects.http.aclose()
        for name in MODULES:
            sys.modules.pop(name, None)
        self.provider.shutdown()
        self.provider.server_close()
        self._channel.close()


async def kill(process):
    if process.returncode is None:
        process.kill()
    await process.wait()


def exit_with_parent():
    threading.Thread(target=lambda: (os.read(0, 1), os._exit(1)), daemon=True).start()
