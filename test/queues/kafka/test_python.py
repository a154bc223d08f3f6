"""The Python adapter in process, on a real Kafka. record-cases.ts has the cases that all adapters share."""

import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.error import URLError
from uuid import uuid4

import httpx
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from google.protobuf.message import DecodeError
from support import record_of, until
from test_outages import Relay
from topics import BROKERS, Topic, admin, create, keyed

import onceward
import onceward.kafka
from onceward import _complete, _consumer
from onceward._kafka import poll_loop
from onceward._queues.delivery import Delivery
from onceward._transport import recovery
from onceward._transport.runtime import run_blocking
from onceward.v1.types_pb2 import Record

ROOT = Path(__file__).parents[3]


def fatal(message):
    raise onceward.Fatal("no such order")


def test_a_key_in_any_case_or_binary_is_used_and_null_has_a_fingerprint(topic):
    binary = b"\xff" + bytes(15)
    topic.send(keyed("a", name="Idempotency-Key"), keyed("a", name="IDEMPOTENCY-KEY"), keyed("a"))
    topic.send(("b", [("idempotency-key", "b"), ("Idempotency-Key", "a")]), ("c", {"Idempotency-Key": ""}))
    topic.send(keyed("d", binary), keyed("d", binary.hex()))
    topic.send(keyed(None, "a"), keyed(None, "null"), keyed(None, "null"), keyed("e", "null"), keyed(b"", "null"))
    with topic.consuming():
        topic.drained()
    assert topic.applied == ["a", "b", "c", "d", None]
    assert topic.reasons() == [(None, "MISMATCH"), (b"e", "MISMATCH"), (b"", "MISMATCH")]


def test_a_dead_letter_names_its_default_key_its_first_origin_and_its_record(topic):
    forwarded = {"onceward-origin": '{"topic":"other","partition":0,"offset":9}', "onceward-key": "stale"}
    topic.send("a", ("b", {"Idempotency-Key": "B"} | forwarded), (b"\xff", forwarded))
    with topic.consuming(fatal, key=lambda message: f"own-{message.value().decode()}"):
        topic.drained()
        topic.send(topic.dead_letters()[0])
        topic.drained()
    a, b, keyless, again = (headers for _, headers in topic.dead_letters())
    assert re.fullmatch(rf"{topic.name}/0/0/\d{{13}}", a["idempotency-key"])
    assert b == {
        "Idempotency-Key": "B",
        "idempotency-key": "B",
        "onceward-reason": "FAILED: no such order",
        "onceward-origin": f'{{"topic":"{topic.name}","partition":0,"offset":1}}',
        "onceward-key": "own-b",
        "onceward-operation": f"{topic.name}/{topic.name}",
    }
    assert "onceward-key" not in keyless
    assert again == a | {"onceward-reason": again["onceward-reason"]}


def test_records_and_dead_letters_of_release_0_1_0_are_recognized():
    """0.1.0 has applied three of these four messages, and dead-lettered "retry". Its keys have their timestamp."""
    letter = json.loads(os.environ["TEST_RECORDED_NOTES"])["deadLetter"]
    with onceward.Client(os.environ["TEST_RECORDED_ADDRESS"]) as client:
        topic = Topic(client, "py-released")
        topic.send(keyed(None, "null"))
        topic.send(keyed("a", name="Idempotency-Key"), keyed("retry", name="Idempotency-Key"), "last", at=1767225600000)
        topic.send((letter["value"], letter["headers"]), keyed("new", name="Idempotency-Key"))
        with topic.consuming(operation=topic.name, max_attempts=1):
            topic.drained()
    assert topic.applied == ["new"]
    assert topic.reasons() == [(b"retry", "UNRESOLVED")] * 2
    assert {headers["idempotency-key"] for _, headers in topic.dead_letters()} == {letter["headers"]["idempotency-key"]}


@pytest.mark.parametrize(("is_busy", "count"), [(False, 15), (True, 15), (False, 4)])
def test_a_topic_that_is_recreated_under_the_consumer_is_read_from_its_beginning(topic, is_busy, count):
    old, new, may_end = [f"old-{n}" for n in range(10)], [f"new-{n}" for n in range(count)], threading.Event()

    def apply(message):
        topic.record(message)
        if is_busy and message.value() == b"old-9":
            may_end.wait(120)

    topic.send(*old)
    with topic.consuming(apply):
        until(lambda: topic.applied == old)
        admin.delete_topics([topic.name])[topic.name].result()
        create(topic.name)
        topic.send(*new)
        may_end.set()
        until(lambda: len(topic.applied) >= 10 + count)
        topic.drained()
    assert sorted(topic.applied) == sorted(old + new)


@pytest.mark.parametrize("subscription", ["{}.dead", "^{}.*", "^{}"])
def test_a_subscription_that_includes_the_dead_letter_topic_is_rejected(client, subscription):
    with pytest.raises(ValueError, match=r"includes the dead-letter topic t\.dead.*narrow the subscription"):
        config = BROKERS | {"group.id": "g"}
        onceward.kafka.consume(client, config, [subscription.format("t")], print, dead_letters="t.dead")


def test_a_pattern_that_only_kafka_understands_is_rejected_at_its_assignment(topic):
    topic.send("a")
    pattern = f"^{topic.name}([[:punct:]]dead)?$"
    with pytest.raises(onceward.ConsumerStopped, match="includes the dead-letter topic"):
        config = topic.config() | {"group.protocol": "consumer"}
        onceward.kafka.consume(topic.client, config, [pattern], topic.record, dead_letters=topic.dead)
    with topic.consuming(topics=[f"^{topic.name}$"], group=uuid4().hex):
        until(lambda: topic.applied)
    assert topic.applied == ["a"]


@pytest.mark.parametrize("repeatable", [False, True])
def test_a_known_success_outlasts_an_outage(topic, monkeypatch, caplog, repeatable):
    monkeypatch.setattr(_complete, "_COMPLETE_TIMEOUT", 0.1)
    monkeypatch.setattr(recovery, "AGE_MAX", 0)  # The outage also outlasts the client's background retries.
    topic.send("a")
    with (
        contextlib.closing(Relay()) as sidecar,
        onceward.Client(sidecar.address) as topic.client,
        topic.consuming(lambda message: topic.record(message) or sidecar.cut(), repeatable=repeatable, lease_time=0.5),
    ):
        until(lambda: "the effect ran" in caplog.text)
        time.sleep(0.5)
        sidecar.state = "up"
        topic.drained()
    assert (topic.applied, topic.dead_letters()) == (["a"], [])


def test_a_failing_schema_registry_is_retried_and_an_unknown_schema_is_dead_lettered(topic):
    statuses = [None, 503, 200, 404]

    class Registry(BaseHTTPRequestHandler):
        def do_GET(self):
            if status := statuses.pop(0):  # Otherwise it disconnects.
                self.send_response(status)
                self.end_headers()

    def decode(value):
        try:
            httpx.get(f"http://127.0.0.1:{server.server_port}", timeout=60, trust_env=False).raise_for_status()
        except httpx.HTTPError as error:
            raise ValueError("cannot deserialize") from error
        return value

    topic.send("a", "unknown")
    with HTTPServer(("127.0.0.1", 0), Registry) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with topic.consuming(decode=decode):
            topic.drained()
        server.shutdown()
    assert (topic.applied, topic.reasons()) == (["a"], [(b"unknown", "BAD_MESSAGE")])


def test_avro_records_are_applied_after_the_registry_has_dropped_connections(topic, caplog):
    drops = [True] * 3

    class Registry(BaseHTTPRequestHandler):
        def do_GET(self):
            if not (drops and drops.pop()):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps({"schema": '"string"'}).encode())

    topic.send(*(b"\0\0\0\0\1\2" + value for value in (b"a", b"b", b"c")), "not Avro")
    with HTTPServer(("127.0.0.1", 0), Registry) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{server.server_port}", "max.retries": 0})
        with topic.consuming(lambda message: topic.applied.append(message.value()), decode=AvroDeserializer(registry)):
            topic.drained()
        server.shutdown()
    assert (drops, topic.applied, topic.reasons()) == ([], ["a", "b", "c"], [(b"not Avro", "BAD_MESSAGE")])
    assert "will retry: RETRYABLE: RemoteProtocolError" in caplog.text


class PoolClosed(Exception):
    """An error of a library that the client does not know."""


class BadEvent(ValueError):
    """An application's error, from a package whose name starts like that of a network library."""

    __module__ = "http_events.models"


def caused(error, cause):
    error.__context__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "hold_for", "pauses"),
    [
        (PoolClosed(), 1200, [1, 2, 4, 8, 16, 29]),
        (PoolClosed(), 10, [1, 2, 2]),
        (caused(ValueError("cannot deserialize"), PoolClosed()), 10, [1, 2, 2]),
        (caused(PoolClosed(), KeyError("not cached")), 10, [1, 2, 2]),
        (caused(onceward.Fatal("no such type"), PoolClosed()), 10, []),
        (DecodeError("truncated"), 10, []),
        (EOFError(), 10, []),
        (BadEvent(), 10, []),
        (URLError("unknown url type"), 10, [1, 2, 2]),
    ],
)
def test_an_error_that_does_not_blame_the_data_is_retried_for_a_bounded_time(client, error, hold_for, pauses):
    delays = []

    def decode():
        raise error

    async def pause(verdict):
        delays.append(verdict.delay)
        return len(delays) <= len(pauses)

    delivery = Delivery(None, b"", {}, "orders", "key", {}, decode)
    decision = run_blocking(_consumer.Consumer(client, print, {}).decide(delivery, pause, hold_for))
    assert (decision.action, decision.reason[:12], delays) == ("dead", "BAD_MESSAGE:", pauses)


def test_a_record_that_arrives_while_the_consumer_stops_is_not_committed(topic, monkeypatch):
    monkeypatch.setattr(poll_loop, "_STORE_INTERVAL", 0)
    monkeypatch.setattr(poll_loop, "_POLL_TIMEOUT", 2)
    other, may_fail = Topic(topic.client), threading.Event()

    def stop(message, letter):
        may_fail.wait(120)
        raise onceward.ConsumerStopped(letter.reason)

    topic.send("a")
    producer = Producer(BROKERS)
    with (
        pytest.raises(onceward.ConsumerStopped),
        topic.consuming(lambda m: topic.record(m) or fatal(m), topics=[topic.name, other.name], dead_letters=stop),
    ):
        until(lambda: topic.applied)
        time.sleep(0.2)  # Usually the consumer is now in a poll, which returns the next record after the failure.
        may_fail.set()
        producer.produce(other.name, "b")
        assert producer.flush(60) == 0
    with contextlib.closing(Consumer(topic.config())) as consumer:
        assert consumer.committed([TopicPartition(other.name, 0)], 60)[0].offset <= 0


def test_no_lag_stays_after_a_transactional_producer(topic):
    topic.send("a", transactional=True)
    until(lambda: topic.end() == 2)  # The broker writes the commit marker in the background.
    with topic.consuming():
        topic.drained()
    assert topic.applied == ["a"]


def test_a_consumer_pauses_after_five_unknown_outcomes_until_an_effect_succeeds(topic, caplog):
    started = []

    def apply(message):
        started.append(time.monotonic())
        if message.value().startswith(b"bad"):
            raise ConnectionError("the database is down")

    duplicates = [keyed("good-0")] * 2
    topic.send(*duplicates, *(f"bad-{n}" for n in range(5)), *duplicates, "bad-5", "good-1", "bad-6", "good-2")
    with topic.consuming(apply):
        topic.drained()
    assert re.findall(r"(\d) consecutive effects .* pauses for (\d) s", caplog.text) == [("5", "1"), ("6", "2")]
    assert started[6] - started[5] >= 1
    assert started[7] - started[6] >= 2


def test_the_documented_redrive_applies_each_effect_once_in_two_groups(client, tmp_path):
    topic, is_down, billed = Topic(client, "orders"), True, []

    def bill(message):
        order = json.loads(message.value())["id"]
        if is_down and order != "payment-16":
            billed.extend([order] if order == "payment-17" else [])
            raise TimeoutError("no response from the provider")
        billed.append(order)

    (tmp_path / "onceward").write_text(f'#!/bin/sh\nexec "$TEST_NODE" "{ROOT}/src/main.ts" "$@"\n')
    (tmp_path / "onceward").chmod(0o755)
    env = os.environ | {"PATH": f"{tmp_path}:{Path(sys.executable).parent}:{os.environ['PATH']}"}
    page = (ROOT / "docs/reference/consumers.md").read_text()
    steps = page.split("<!-- tried: redrive -->\n```sh\n")[1].split("```")[0]
    steps = steps.replace("localhost:9092", BROKERS["bootstrap.servers"])

    def follow(script):
        return subprocess.check_output(["bash", "-ec", script], cwd=ROOT, env=env, text=True, timeout=250)

    orders = [f"payment-{n}" for n in range(16, 20)]
    values = [json.dumps({"id": order}) for order in orders]
    topic.send(*values[:3], keyed(values[3], "event-19"))
    billing = {"group": "billing", "key": lambda message: json.loads(message.value())["id"], "lease_time": 0.5}
    with topic.consuming(bill, **billing), topic.consuming(group="audit"):
        topic.drained("billing")
        is_down = False
        until(lambda: all(record_of("billing/orders", order).state == Record.UNKNOWN for order in orders[1:]))
        for record in map(json.loads, follow(f"{steps.splitlines()[0]} --json").splitlines()):
            env[record["address"]["key"].replace("payment-", "TOKEN_")] = record["fencingToken"]
        assert "sent 3, skipped 0" in follow(steps)
        assert "sent 0, skipped 0" in follow(steps.splitlines()[-1])
        topic.drained("billing")
        topic.drained("audit")
    assert (billed, topic.applied, len(topic.dead_letters())) == (orders, values, 3)
