"""Keys, lazy results, ending a lease, sequences and tracing."""

import asyncio
import math
import pydoc
import re
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

import grpc
import pytest
from google.rpc.error_details_pb2 import RequestInfo
from opentelemetry.sdk.trace import TracerProvider
from support import LONG_LEASE, example, record_of

import onceward
from onceward import attempt


@pytest.mark.parametrize(
    "define",
    [
        lambda client: onceward.Client(lease=1),
        lambda client: onceward.AsyncClient(lease=1),
        lambda client: client.once("charge", key=str, lease=1),
        lambda client: onceward.asgi.IdempotencyKey(None, client=client, scope=str, lease=1),
        lambda client: onceward.wsgi.IdempotencyKey(None, client=client, scope=str, lease=1),
        lambda client: onceward.flask.idempotent(client, scope=str, lease=1),
        lambda client: onceward.django.idempotent(lease=1),
        lambda client: onceward.grpc.Once(client, {}, str, lease=1),
    ],
)
def test_a_misspelt_option_is_rejected_before_the_first_call(client, define):
    with pytest.raises(TypeError, match="unknown onceward option: lease;"):
        define(client)


def test_help_describes_every_option():
    described = re.findall(r"- `(\w+)`: ", pydoc.plain(pydoc.render_doc(onceward.Options)))
    assert described == list(onceward.Options.__annotations__)


@pytest.mark.parametrize("id_", [0, 17, uuid4()])
def test_an_integer_or_uuid_is_the_same_key_as_its_string(client, key, id_):
    assert client.once(key, id_, lambda: 1) == client.once(key, str(id_), lambda: 2)


async def test_only_a_grpc_call_with_a_request_id_is_protected(aclient, key):
    names, charges = {"uuid": uuid}, []
    exec(example("request-id"), names)

    async def charge(request, context):
        charges.append(request.request_id)
        return request

    handler = grpc.unary_unary_rpc_method_handler(charge, RequestInfo.FromString, RequestInfo.SerializeToString)
    service = grpc.method_handlers_generic_handler("pay.v1.Payments", {"Charge": handler})
    guard = onceward.grpc.AsyncOnce(aclient, names["methods"], lambda context: key)
    server = grpc.aio.server(handlers=[service], interceptors=[guard])
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
        call = channel.unary_unary("/pay.v1.Payments/Charge", RequestInfo.SerializeToString)
        codes = {await call(RequestInfo(request_id=id_)).code() for id_ in ("17", "17", "", "")}
    await server.stop(None)
    assert (codes, charges) == ({grpc.StatusCode.OK}, ["17", "", ""])


def test_integrations_are_imported_on_first_use():
    program = """import onceward, sys
onceward.asgi.IdempotencyKey, onceward.wsgi.IdempotencyKey, onceward.grpc.Once
assert not {"celery", "django", "fastapi", "opentelemetry", "pydantic", "sqlalchemy"} & set(sys.modules)"""
    subprocess.run([sys.executable, "-c", program], check=True)


async def test_a_lazy_result_is_run_or_rejected(client, aclient, key):
    async def forgets_to_await():
        return asyncio.sleep(0, "receipt")

    assert await aclient.once(key, "coroutine", forgets_to_await) == "receipt"
    with ThreadPoolExecutor() as pool:
        assert client.once(key, "future", lambda: pool.submit(str, "receipt")) == "receipt"
    verdict = client.handle(key, "generator", lambda: (yield))
    assert (verdict.action, type(verdict.error)) == ("later", TypeError)


@pytest.mark.parametrize("open_client", [onceward.Client, onceward.testing.client])
def test_a_failed_attempt_ends_its_lease_unless_a_request_may_be_in_flight(open_client, key):
    with open_client(**LONG_LEASE) as client:
        client.handle(key, "ended", lambda: 1 / 0)
        assert client.once(key, "ended", lambda: attempt().maybe_executed)
        client.handle(key, "kept", lambda: attempt().ambiguous_from_here() or 1 / 0)
        assert client.handle(key, "kept", print).error.outcome == "IN_PROGRESS"


async def test_a_cancelled_attempt_ends_its_lease(aclient, key):
    call = asyncio.create_task(aclient.once(key, key, lambda: call.cancel() and asyncio.sleep(60), **LONG_LEASE))
    await asyncio.wait([call])
    assert await aclient.once(key, key, lambda: attempt().number, **LONG_LEASE) == 2


async def test_the_lease_ends_after_a_heartbeat_in_flight(monkeypatch):
    ask, renewals, sent, failed = onceward.testing.Memory.ask, [], asyncio.Event(), asyncio.Event()

    async def delayed(memory, request, *rest):
        if request.HasField("renew"):
            if not request.renew.end_lease:
                sent.set()
                await failed.wait()
            renewals.append(request.renew.end_lease)
        return await ask(memory, request, *rest)

    async def fail():
        await sent.wait()
        failed.set()
        raise ConnectionError

    monkeypatch.setattr(onceward.testing.Memory, "ask", delayed)
    await onceward.testing.async_client(repeatable=True, lease_time=0.1).handle("charge", "1", fail)
    assert renewals == [False, True]


async def test_sequences(client, aclient, key):
    sequences = client.sequences
    assert sequences.get(key) is None
    outcomes = [sequences.advance(key, number, mode="STRICT_NEXT").outcome for number in (1, 1, 3)]
    assert outcomes == ["ADVANCED", "DUPLICATE", "GAP"]
    assert sequences.skip(key, to=2, expected_last=1, reason="lost") == onceward.SequenceResult("SKIPPED", 2)
    assert sequences.reset(key, to=0, expected_last=None, reason="rebuild").outcome == "CONFLICT"
    assert (await aclient.sequences.reset(key, to=0, expected_last=2, reason="rebuild", epoch=3)).outcome == "RESET"
    position = await aclient.sequences.get(key)
    assert (position.last, position.epoch, position.reservation) == (0, 3, None)
    for stream, number, mode in [("", 1, "MONOTONIC"), (key, -1, "MONOTONIC"), (key, 1, "NEXT")]:
        with pytest.raises(onceward.NotRun, match="the call is invalid"):
            sequences.advance(stream, number, mode=mode)


def test_the_opentelemetry_context_reaches_the_sidecar(key):
    tracer = TracerProvider().get_tracer("shop")
    with onceward.Client(traceparent=onceward.otel.traceparent) as client, tracer.start_as_current_span("pay") as span:
        client.once(key, key, lambda: "receipt")
    assert f"{span.get_span_context().trace_id:032x}" in record_of(key, key).traceparent


def test_retry_for_backs_off_after_exceptions_until_it_is_stopped(client, key):
    stop, runs = threading.Event(), []

    def fail():
        runs.append(True)
        if len(runs) == 2:
            stop.set()
        raise ConnectionError

    verdict = client.handle(key, "m", fail, repeatable=True, retry_for=math.inf, stop=stop)
    assert (verdict.action, verdict.outcome, verdict.delay, len(runs)) == ("later", "UNKNOWN", 2, 2)


async def test_retry_for_does_not_retry_a_wrong_option(aclient, key):
    verdict = await aclient.handle(key, "m", pytest.fail, retry_for=math.inf, repeatible=True)
    assert (verdict.action, verdict.outcome) == ("dead", "REFUSED")
    assert "repeatible" in str(verdict.error)
