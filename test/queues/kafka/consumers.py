"""The consumers that README.md describes, with onceward.kafka."""

import json
import os
import sys
import threading
from contextlib import nullcontext
from functools import partial
from typing import Any

import psycopg
from confluent_kafka import Message
from opentelemetry import trace

import onceward
import onceward.kafka

TOPIC = os.environ["TOPIC"]
OPTIONS: dict[str, dict[str, Any]] = {
    "held": {"repeatable": False},
    "keyed": {
        "key": lambda message: message.value()["id"],
        "dead_letters": lambda message, letter: say(f"{message.offset()}: function got {letter.reason}"),
    },
    "ordered": {"stream": Message.key, "place": lambda message: message.value()["version"], "gap_timeout": 2},
    "stopping": {"dead_letters": "stop"},
    "uncopied": {"dead_letters": f"{TOPIC}.missing"},
    "wrong": {"lease_time": 0.001},
    "misspelt": {"max_atempts": 1},
}
client = onceward.Client(max_attempts=3)
local = threading.local()


def say(line: str) -> None:
    sys.stdout.write(f"{line}\n")


def insert(database: Any, order_id: str) -> None:
    if order_id.startswith("fatal"):
        raise onceward.Fatal("no such customer")
    if order_id == "in-trace":
        say(f"trace {trace.get_current_span().get_span_context().trace_id:032x}")
    database.execute("INSERT INTO orders (id) VALUES (%s)", [order_id])


def connection() -> Any:
    if not hasattr(local, "database"):
        local.database = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
    return local.database


def id_of(message: Any) -> str:
    return f"null-{message.key().decode()}" if message.value() is None else message.value()["id"]


def apply_in_batch(message: Any, database: Any) -> None:
    insert(database, id_of(message))


def apply(name: str, message: Any) -> None:
    database = connection()
    order_id = id_of(message)
    if name == "held":
        insert(database, order_id)
    else:
        onceward.attempt().in_tx(database, insert, database, f"audit-{order_id}" if name == "audit" else order_id)


def consume(name: str, stop: threading.Event | None) -> None:
    group = TOPIC if name == "orders" else f"{TOPIC}.{name}"
    config = {
        "bootstrap.servers": os.environ["KAFKA_BROKERS"],
        "group.id": group,
        "enable.auto.offset.store": True,
        "heartbeat.interval.ms": 500,
        "session.timeout.ms": 2000,
        "max.poll.interval.ms": 5000,
    }
    topics = [f"{TOPIC}.plain" if name == "audit" else group]
    options = {"dead_letters": f"{TOPIC}.dead", "decode": json.loads, "repeatable": True} | OPTIONS.get(name, {})
    try:
        if "BATCHED" in os.environ:
            onceward.kafka.consume_in_tx(
                client, config, topics, lambda: nullcontext(connection()), apply_in_batch, stop=stop, **options
            )
        else:
            onceward.kafka.consume(client, config, topics, partial(apply, name), stop=stop, **options)
    except Exception as error:
        say(f"the consumer stopped: {error}")


# The first consumer runs on the main thread, where SIGTERM stops it.
first, *others = os.environ["CONSUMERS"].split(",")
stop_others = threading.Event()
for other in others:
    threading.Thread(target=consume, args=(other, stop_others)).start()
consume(first, None)
stop_others.set()
