"""The RabbitMQ adapter, on a real broker."""

import asyncio
import contextlib
import hashlib
import json
import os
import sys
from functools import partial
from pathlib import Path
from unittest.mock import ANY

import aio_pika
import pytest
from opentelemetry.sdk.trace import TracerProvider
from rabbit import URL, Rabbit, eventually, memory_alarm, relay
from support import record_of
from test_outages import Relay

import onceward
from onceward import _complete
from onceward._transport import recovery
from onceward.v1.types_pb2 import Record

IN_ORDER = {"stream": lambda message: message.routing_key, "place": lambda message: int(message.body)}


@pytest.fixture
async def rabbit(aclient):
    async with await aio_pika.connect(URL) as connection:
        rabbit = Rabbit(aclient, await connection.channel())
        await rabbit.declare()
        yield rabbit


def fatal(message):
    raise onceward.Fatal("no such order")


async def test_an_exception_is_retried_in_process_without_a_redelivery(rabbit):
    def effect(message):
        if len(rabbit.runs) < 3:
            raise ConnectionError("reset")

    await rabbit.send("a")
    async with rabbit.consuming(effect, repeatable=True):
        await rabbit.applies(1)
    assert [message.redelivered for message in rabbit.runs] == [False] * 3


@pytest.mark.parametrize("size", [1 << 20, (1 << 20) + 1])
async def test_a_body_over_1_mib_is_compared_by_its_hash(rabbit, aclient, size):
    body = b"x" * size
    changed = [body[:at] + b"y" + body[at + 1 :] for at in (0, size // 2, size - 1)]
    await rabbit.send(body, body, *changed, message_id="m")
    async with rabbit.consuming(concurrency=1):
        assert set(await rabbit.dead_letters(3)) == {other.decode() for other in changed}
    assert len(rabbit.applied) == 1
    fingerprint = hashlib.sha256(body).digest() if size > 1 << 20 else body
    assert (await aclient.handle(f"/{rabbit.name}", "m", pytest.fail, fingerprint=fingerprint)).outcome == "DONE"


async def test_the_key_is_the_header_or_the_message_id_and_a_long_key_or_body_is_hashed(rabbit):
    await rabbit.send("id", "id", message_id="m")
    await rabbit.send("header", "header", headers={"idempotency-key": 17})
    await rabbit.send("long", "long", headers={"idempotency-key": "é" * 300})
    await rabbit.send(b"", b"x" * 5_000_000)
    async with rabbit.consuming(concurrency=1):
        await rabbit.applies(5)
    assert rabbit.applied == ["id", "header", "long", "", "x" * 20]
    for key in ("m", "17", f"sha256:{hashlib.sha256('é'.encode() * 300).hexdigest()}"):
        assert record_of(f"/{rabbit.name}", key).attempts == 1


async def test_16_messages_run_at_a_time_and_each_is_acknowledged_alone(rabbit):
    gate = asyncio.Event()

    async def effect(message):
        await gate.wait()
        if message.body == b"0":
            raise onceward.Retryable("busy", after=600)

    await rabbit.send(*map(str, range(20)))
    async with rabbit.consuming(effect, left=1):
        await eventually(lambda: len(rabbit.runs) == 16)
        await rabbit.leaves(4)
        gate.set()
        await rabbit.applies(19)


async def test_poison_messages_are_dead_lettered_with_their_reasons(rabbit):
    def effect(message):
        if message.body == b"fatal":
            raise onceward.Fatal("no such order \udc80" + "x" * 200_000)
        if message.body == b"raises":
            raise KeyError("cents")

    headers = {"tenant": "a", "raw": bytearray(b"\xff"), "nested": {"list": [1, 2]}}
    await rabbit.send("fatal", message_id="f", headers=headers, expiration=600, user_id="guest", correlation_id="c")
    await rabbit.send("raises")
    await rabbit.send("good", "reused", message_id="g")
    await rabbit.send("bad key", headers={"idempotency-key": ""})
    async with rabbit.consuming(effect, repeatable=True, max_attempts=2, concurrency=1):
        dead = await rabbit.dead_letters(4)
    assert rabbit.applied == ["good"]
    reason = "FAILED: no such order ?".ljust(1000, "x")
    assert dead["fatal"].headers == headers | {
        "idempotency-key": "f",
        "onceward-reason": reason,
        "onceward-origin": f'{{"queue":"{rabbit.name}","exchange":"","routingKey":"{rabbit.name}"}}',
        "onceward-key": "f",
        "onceward-operation": f"/{rabbit.name}",
    }
    assert (dead["fatal"].correlation_id, dead["fatal"].expiration, dead["fatal"].delivery_mode) == ("c", None, 2)
    assert dead["raises"].headers["onceward-reason"].startswith("UNRESOLVED: last error: KeyError('cents')")
    assert dead["reused"].headers["onceward-reason"].startswith("MISMATCH: ")
    assert dead["bad key"].headers["onceward-reason"].startswith("BAD_MESSAGE: ")


async def test_a_message_without_an_id_is_dead_lettered(rabbit):
    rabbit.name = os.environ["TEST_NO_ID"]
    async with rabbit.consuming():
        assert "the message has no id" in (await rabbit.dead_letters(1))["no id"].headers["onceward-reason"]


async def test_a_copy_is_not_routed_by_the_cc_header_again(rabbit):
    await rabbit.send("a", headers={"CC": [rabbit.name]})
    async with rabbit.consuming(fatal):
        assert "CC" not in (await rabbit.dead_letters(1))["a"].headers


async def test_an_exception_under_hold_is_dead_lettered_without_a_second_run(rabbit):
    await rabbit.send("a")
    async with rabbit.consuming(lambda message: 1 / 0):
        dead = await rabbit.dead_letters(1)
    assert dead["a"].headers["onceward-reason"] == "UNKNOWN: ZeroDivisionError: division by zero"
    assert len(rabbit.runs) == 1


async def test_a_message_for_which_a_function_fails_is_dead_lettered(rabbit):
    await rabbit.send("1", "1", "{", "-1")
    async with rabbit.consuming(key=lambda message: int(message.body), concurrency=1, **IN_ORDER):
        dead = await rabbit.dead_letters(2)
    assert rabbit.applied == ["1"]
    assert [message.headers["onceward-reason"][:12] for message in dead.values()] == ["BAD_MESSAGE:"] * 2


async def test_a_message_ahead_of_its_stream_moves_to_the_tail(rabbit):
    await rabbit.send("3", "2", "1")
    async with rabbit.consuming(concurrency=1, **IN_ORDER):
        await rabbit.applies(3)
    assert rabbit.applied == ["1", "2", "3"]


async def test_a_gap_that_stays_is_dead_lettered(rabbit):
    await rabbit.send("2")
    async with rabbit.consuming(hold_for=1.5, **IN_ORDER):
        headers = (await rabbit.dead_letters(1))["2"].headers
    assert headers["onceward-reason"].startswith("GAP: ")
    assert "onceward-gap-since" not in headers


async def test_a_message_is_republished_after_hold_for_unless_it_is_running(rabbit):
    async def effect(message):
        if "onceward-reason" not in message.headers:
            raise onceward.Retryable("busy", after=0.001)
        await asyncio.sleep(1)

    await rabbit.send("a", message_id="m")
    async with rabbit.consuming(effect, hold_for=0.2):
        await rabbit.applies(1)
    assert rabbit.runs[-1].headers == {
        "idempotency-key": "m",
        "onceward-reason": "RETRYABLE: busy",
        "onceward-origin": ANY,
    }


async def test_a_dead_letter_is_acknowledged_only_after_its_copy_has_arrived(rabbit, caplog):
    async def effect(message):
        await rabbit.channel.queue_delete(rabbit.dead)
        fatal(message)

    await rabbit.send("a", "a", message_id="m")
    async with rabbit.consuming(effect):
        await eventually(lambda: caplog.text.count("stays unacknowledged") >= 2)
        await rabbit.declare()
        await rabbit.dead_letters(2)


async def test_dead_letters_go_to_a_function_or_stop_the_consumer(rabbit):
    await rabbit.send("a", message_id="m")
    with pytest.raises(onceward.ConsumerStopped, match="FAILED: no such order"):
        await rabbit.consume(fatal, dead_letters="stop")
    await rabbit.leaves(1)
    letters = asyncio.Queue()
    async with rabbit.consuming(dead_letters=lambda message, why: letters.put((message.body, why.key))):
        assert await letters.get() == (b"a", "m")


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"repeatible": True}, "unknown onceward option: repeatible"),
        ({"lease_time": 0.002}, "lease_ms"),
        ({"namespace": "Not Valid"}, "namespace"),
        ({"key": "id"}, "key must be a function"),
        ({"place": IN_ORDER["place"]}, "needs stream"),
        ({"dead_letters": None}, "dead_letters must be"),
        ({"dead_letters": "missing"}, "no queue 'missing'"),
        ({"concurrency": 0}, "concurrency is 0"),
    ],
)
async def test_a_wrong_option_stops_the_consumer_with_nothing_acknowledged(rabbit, options, text):
    await rabbit.send("1", "2")
    with pytest.raises(Exception, match=text):
        await rabbit.consume(**options)
    await eventually(lambda: rabbit.has(left=2))
    assert rabbit.runs == []


async def test_a_channel_without_confirms_is_rejected(rabbit):
    async with await aio_pika.connect(URL) as connection:
        queue = await (await connection.channel(publisher_confirms=False)).get_queue(rabbit.name)
        with pytest.raises(ValueError, match="publisher_confirms"):
            await onceward.rabbitmq.consume(rabbit.client, queue, fatal, dead_letters=rabbit.dead)


async def test_cancelling_lets_the_running_effect_finish(rabbit):
    await rabbit.send("a", "b")
    task = asyncio.create_task(rabbit.consume(lambda message: task.cancel() and asyncio.sleep(0.5), concurrency=1))
    await asyncio.wait([task])
    assert (task.cancelled(), rabbit.applied) == (True, ["a"])
    await rabbit.leaves(1)


async def test_a_deleted_queue_stops_the_consumer(rabbit):
    await rabbit.send("a")
    with pytest.raises(onceward.ConsumerStopped, match="cancelled the consumer"):
        await rabbit.consume(lambda message: rabbit.channel.queue_delete(rabbit.name))


async def test_a_lost_connection_interrupts_no_effect_and_a_robust_one_resumes(rabbit):
    async with relay() as (url, cut):

        def effect(message):
            return cut() and asyncio.sleep(0.5)

        await rabbit.send("a")
        with pytest.raises(onceward.ConsumerStopped, match="closed"):
            await rabbit.consume(effect, url=url)
        await rabbit.send("b")
        robust = partial(aio_pika.connect_robust, reconnect_interval=0.1)
        async with rabbit.consuming(lambda m: m.body == b"b" and effect(m), url=url, connect=robust, concurrency=1):
            await rabbit.send("c")
            await rabbit.applies(3)
    assert sorted(rabbit.applied) == ["a", "b", "c"]
    assert len(rabbit.runs) == 3


async def test_the_trace_of_a_message_continues_into_its_effect(rabbit):
    trace_id, tracer, traces = "0af7651916cd43dd8448eb211c80319c", TracerProvider().get_tracer("test"), {}
    traceparent = f"00-{trace_id}-b7ad6b7169203331-01"

    def effect(message):
        traces[message.body] = f"{tracer.start_span('insert').get_span_context().trace_id:032x}"

    await rabbit.send("a", message_id="m", headers={"traceparent": traceparent})
    await rabbit.send("b", headers={"traceparent": "not\na trace"})
    async with rabbit.consuming(effect):
        await rabbit.applies(2)
    assert traces[b"a"] == trace_id != traces[b"b"]
    assert record_of(f"/{rabbit.name}", "m").traceparent == traceparent


async def test_the_key_header_matches_in_any_case_and_a_record_under_the_message_id_is_recognized(rabbit):
    await rabbit.client.handle(f"/{rabbit.name}", "m", lambda: None, fingerprint=b"old")  # As release 0.1.0 did.
    await rabbit.send("old", "other", message_id="m", headers={"Idempotency-Key": "1"})
    await rabbit.send("new", "new", headers={"Idempotency-Key": "2"})
    await rabbit.send("binary", "binary", headers={"idempotency-key": bytearray(b"\xff\x00")})
    await rabbit.send("last")
    async with rabbit.consuming(concurrency=1):
        await rabbit.applies(4)
    assert rabbit.applied == ["other", "new", "binary", "last"]
    assert record_of(f"/{rabbit.name}", "ff00").attempts == 1


async def test_copies_keep_the_exchange_and_routing_key_through_a_gap_and_a_redrive(rabbit):
    exchange = await rabbit.channel.declare_exchange(rabbit.name, "topic")
    await (await rabbit.channel.get_queue(rabbit.name)).bind(exchange, "order.*")
    options = {"stream": "order", "place": IN_ORDER["place"], "concurrency": 1, "hold_for": 1.5}
    await exchange.publish(aio_pika.Message(b"2"), "order.paid")
    async with rabbit.consuming(**options):
        await eventually(lambda: rabbit.has(dead=1))
    program = Path(__file__).parents[3] / "examples/redrive/rabbitmq.py"
    assert await (await asyncio.create_subprocess_exec(sys.executable, program, URL, rabbit.dead)).wait() == 0
    await exchange.publish(aio_pika.Message(b"1"), "order.placed")
    async with rabbit.consuming(**options | {"hold_for": 600}):
        await rabbit.applies(2)
    assert [(m.exchange, m.routing_key) for m in rabbit.runs] == [
        (rabbit.name, f"order.{k}") for k in ("placed", "paid")
    ]
    origin = {"queue": rabbit.name, "exchange": rabbit.name, "routingKey": "order.paid"}
    assert json.loads(rabbit.runs[1].headers["onceward-origin"]) == origin
    assert await rabbit.has(dead=0)


@pytest.mark.parametrize("origin", ['{"queue":"other","exchange":"shop","routingKey":"x"}', "[", '{"queue":1}', 7])
async def test_a_forwarded_or_invalid_origin_is_ignored(rabbit, origin):
    await rabbit.send("a", headers={"onceward-origin": origin})
    async with rabbit.consuming():
        await rabbit.applies(1)
    assert rabbit.runs[0].routing_key == rabbit.name


@pytest.mark.parametrize("connect", [aio_pika.connect, aio_pika.connect_robust])
async def test_waiting_messages_do_not_block_others_and_concurrency_still_limits_effects(rabbit, connect):
    running, counts = set(), []

    async def effect(message):
        if message.body == b"bad":
            raise onceward.Retryable("busy", after=600)
        running.add(message.message_id)
        counts.append(len(running))
        await asyncio.sleep(0.02)
        running.remove(message.message_id)

    await rabbit.send(*["bad"] * 20, *["good"] * 50)
    async with rabbit.consuming(effect, left=20, concurrency=4, connect=connect):
        await rabbit.applies(50)
    assert max(counts) <= 4
    assert [message.redelivered for message in rabbit.runs] == [False] * 70


async def test_a_failing_service_behind_a_key_function_is_retried(rabbit):
    errors = [ConnectionRefusedError()]

    def key(message):
        if errors:
            raise LookupError("no schema") from errors.pop()
        return message.body

    await rabbit.send("a")
    async with rabbit.consuming(key=key):
        await rabbit.applies(1)


async def test_a_dead_letter_during_a_memory_alarm_does_not_block_other_messages(rabbit):
    await rabbit.send("bad", *["good"] * 40)
    async with contextlib.AsyncExitStack() as alarm:
        await alarm.enter_async_context(memory_alarm())
        async with rabbit.consuming(lambda message: message.body == b"bad" and fatal(message)):
            await rabbit.applies(40)
            assert await rabbit.has(dead=0)
            await alarm.aclose()
            await rabbit.dead_letters(1)


async def test_a_consumer_stops_while_an_alarm_blocks_its_dead_letter(rabbit, monkeypatch):
    monkeypatch.setattr(onceward.rabbitmq, "SHUTDOWN_WAIT", 1)
    await rabbit.send("bad", "good")
    async with memory_alarm(), rabbit.consuming(lambda m: m.body == b"bad" and fatal(m), left=1, concurrency=1):
        await rabbit.applies(1)


@pytest.mark.parametrize(
    ("repeatable", "error"), [(False, None), (True, None), (False, onceward.Fatal("no such order"))]
)
async def test_a_known_outcome_outlasts_an_outage_and_hold_for(rabbit, monkeypatch, repeatable, error):
    monkeypatch.setattr(_complete, "_COMPLETE_TIMEOUT", 0.1)
    monkeypatch.setattr(recovery, "AGE_MAX", 0)  # The outage also outlasts the client's background retries.

    def effect(message):
        sidecar.cut()
        if error is not None:
            raise error

    with contextlib.closing(Relay()) as sidecar:
        async with onceward.AsyncClient(sidecar.address) as rabbit.client:
            await rabbit.send("a", message_id="m")
            async with rabbit.consuming(effect, repeatable=repeatable, lease_time=0.5, hold_for=1):
                await eventually(lambda: rabbit.runs)
                await rabbit.send("a", message_id="m")
                await asyncio.sleep(2)
                sidecar.state = "up"
                await rabbit.send("a", message_id="m")
                await eventually(lambda: record_of(f"/{rabbit.name}", "m").state in (Record.SUCCEEDED, Record.FAILED))
                dead = await rabbit.dead_letters(3 if error else 0)
                await eventually(rabbit.is_empty)
    assert len(rabbit.runs) == 1
    assert all(letter.headers["onceward-reason"].startswith("FAILED") for letter in dead.values())
    assert await rabbit.has()
