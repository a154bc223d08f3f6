"""`consume_in_tx` on a real Kafka and PostgreSQL."""

import os
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing, nullcontext, suppress
from functools import partial
from pathlib import Path
from uuid import uuid4

import psycopg
import pytest
import requests
import sqlalchemy
from provider import serving_stripe
from sqlalchemy.orm import sessionmaker
from support import record_of, until
from topics import BROKERS, keyed

import onceward
import onceward.kafka
from onceward._kafka import batches, partition

URL = os.environ["DATABASE_URL"]
connect = partial(psycopg.connect, URL, autocommit=True, client_encoding="utf8")


class Ledger:
    """A consumer's table, in a schema of its own with its effects table."""

    def __init__(self, topic):
        self.topic, self.calls, schema = topic, [], f"s{uuid4().hex}"
        self.connect = partial(connect, options=f"-c search_path={schema}")
        self.query(f"CREATE SCHEMA {schema}; {onceward.SCHEMA}; CREATE TABLE t (n SERIAL, id TEXT, tx BIGINT)")

    def query(self, sql):
        with self.connect() as db:
            return cursor.fetchall() if (cursor := db.execute(sql)).description else None

    def insert(self, message, db):
        self.calls.append(value := message.value().decode())
        db.execute("INSERT INTO t (id, tx) VALUES (%s, txid_current())", [value])
        if value == "fatal":
            raise onceward.Fatal("no such customer")
        if value == "poison":
            db.execute("SELECT 1 / 0")

    def rows(self):
        return [row[0] for row in self.query("SELECT id FROM t ORDER BY n")]

    def batched(self, apply=None, **options):
        return self.topic.running(onceward.kafka.consume_in_tx, self.connect, apply or self.insert, **options)

    def one_by_one(self, **options):
        def apply(message):
            with self.connect() as db:
                onceward.attempt().in_tx(db, self.insert, message, db)

        return self.topic.consuming(apply, repeatable=True, **options)


@pytest.fixture
def ledger(topic):
    return Ledger(topic)


def ids(count):
    return [f"id-{n}" for n in range(count)]


def test_the_documented_consumer_creates_its_tables_and_skips_a_duplicate(topic, ledger):
    page = (Path(__file__).parents[3] / "docs/kafka.md").read_text()
    program = page.split("<!-- tried -->\n```python\n")[1].split("```")[0]
    names = {"orders": topic.name, "billing": topic.name, "orders.dead": topic.dead}
    for shown, name in (names | {"localhost:9092": BROKERS["bootstrap.servers"]}).items():
        program = program.replace(f'"{shown}"', f'"{name}"')
    [(schema,)] = ledger.query("SELECT current_schema")
    ledger.query("DROP TABLE onceward_effects")
    env = os.environ | {"PGOPTIONS": f"-c search_path={schema}", "PGCLIENTENCODING": "utf8"}
    topic.send(*[keyed('{"id": "order-17"}', "order-17")] * 2)
    with subprocess.Popen([sys.executable, "-c", program], env=env) as consumer:
        try:
            topic.drained()
        finally:
            consumer.terminate()
    assert consumer.returncode == 0
    assert (ledger.query("SELECT id FROM orders"), topic.dead_letters()) == ([("order-17",)], [])


def test_records_share_transactions_of_up_to_50_and_get_no_sidecar_record(topic, ledger, monkeypatch):
    monkeypatch.setattr(batches, "_SECONDS_MAX", 600)  # A busy machine must not split the batches.
    monkeypatch.setattr(partition, "_BATCH_WAIT", 600)
    topic.send(*map(keyed, ids(150)))
    with ledger.batched():
        topic.drained()
    assert ledger.rows() == ids(150)
    assert ledger.query("SELECT COUNT(*) FROM t GROUP BY tx") == [(50,)] * 3
    assert record_of(f"{topic.name}/{topic.name}", "id-0").attempts == 0


def test_a_record_that_runs_alone_has_no_default_retry_window(topic, ledger):
    windows = []

    def apply(message, db):
        windows.append(onceward.attempt()._settings.begin.retry_window_ms)  # This fails the batch, which has none.

    topic.send(keyed("a"))
    with ledger.batched(apply):
        topic.drained()
    assert windows == [0]


def test_duplicates_and_reused_keys_inside_a_batch_do_not_roll_it_back(topic, ledger):
    topic.send(
        keyed("a"), keyed("a"), keyed("other", "a"), keyed("b"), ("keyless", {"idempotency-key": ""}), keyed("c")
    )
    with ledger.batched():
        topic.drained()
        topic.send(keyed("another", "b"), keyed("b"), keyed(None, "c"), keyed("d"))
        topic.drained()
    assert ledger.rows() == ledger.calls == ["a", "b", "c", "d"]
    assert topic.reasons() == [
        (b"other", "MISMATCH"),
        (b"keyless", "BAD_MESSAGE"),
        (b"another", "MISMATCH"),
        (None, "MISMATCH"),
    ]


def test_poison_records_roll_the_batch_back_and_stay_dead_when_they_are_sent_again(topic, ledger):
    topic.send(*map(keyed, ["a", "poison", "b", "fatal", "a", "c"]))
    with ledger.batched(max_attempts=1):
        topic.drained()
        assert topic.reasons() == [(b"poison", "UNRESOLVED"), (b"fatal", "FAILED")]
        ledger.calls.clear()
        topic.send(keyed("d"), *topic.dead_letters(), keyed("fatal"), keyed("e"))
        topic.drained()
    assert (ledger.rows(), ledger.calls, len(topic.reasons())) == (["a", "b", "c", "d", "e"], ["d", "e"], 5)


def test_a_returned_http_failure_is_not_committed(topic, ledger):
    def apply(message, db):
        ledger.insert(message, db)
        return requests.get(f"{provider.url}/{message.value().decode()}")

    topic.send(*map(keyed, ["200", "403", "202"]))
    with serving_stripe() as provider, ledger.batched(apply, max_attempts=1):
        topic.drained()
    assert (ledger.rows(), topic.reasons()) == (["200", "202"], [(b"403", "UNRESOLVED")])


def test_a_group_switches_to_batches_and_back_without_repeating_an_effect(topic, ledger):
    for count, consumer in enumerate([ledger.one_by_one, ledger.batched, ledger.one_by_one, ledger.batched], 1):
        topic.send(*map(keyed, ids(5 * count)))
        with consumer():
            topic.drained()
    assert (ledger.rows(), ledger.calls, topic.reasons()) == (ids(20), ids(20), [])


def test_both_paths_write_the_same_rows(topic, ledger):
    topic.send(keyed("a"), "b", keyed("x" * 600))
    other, tables = Ledger(topic), "SELECT id, result FROM onceward_effects ORDER BY id"
    with ledger.batched(operation=topic.name), other.one_by_one(operation=topic.name, group=f"{topic.name}-2"):
        topic.drained()
        topic.drained(f"{topic.name}-2")
    assert ledger.query(tables) == other.query(tables)
    assert len(ledger.query(tables)) == 6


def test_a_row_under_the_key_of_release_0_1_0_is_recognized(topic, ledger):
    topic.send(*(keyed(value, name="Idempotency-Key") for value in "ab"))
    with ledger.one_by_one(key=lambda m: f"{m.topic()}/0/{m.offset()}/{m.timestamp()[1]}", operation=topic.name):
        topic.drained()
    topic.send(*(keyed(value, name="Idempotency-Key") for value in "cc"))
    with ledger.batched(operation=topic.name, group=f"{topic.name}-2"):
        topic.drained(f"{topic.name}-2")
    assert ledger.rows() == ["a", "b", "c"]


def test_a_second_owner_waits_for_the_rows_of_the_first(topic, ledger):
    may_commit, second = threading.Event(), {"group": f"{topic.name}-2", "operation": topic.name}

    def slow(message, db):
        ledger.insert(message, db)
        may_commit.wait(120)

    topic.send(*ids(3))
    with ledger.batched(slow, operation=topic.name):
        until(lambda: ledger.calls)
        with ledger.batched(**second):
            until(lambda: ledger.query("SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted"))
            may_commit.set()
            topic.drained(second["group"])
    assert ledger.rows() == ledger.calls == ids(3)


def test_a_slow_batch_commits_early_and_ordered_records_use_the_sidecar(topic, ledger, monkeypatch):
    monkeypatch.setattr(batches, "_SECONDS_MAX", 0)
    topic.send("1", "2", "3")
    with ledger.batched():
        topic.drained()
    assert ledger.query("SELECT COUNT(DISTINCT tx) FROM t") == [(3,)]
    topic.send("5", "4")
    with ledger.batched(stream="account", version=lambda message: int(message.value())):
        topic.drained()
    assert ledger.rows() == ["1", "2", "3", "5"]


@pytest.mark.parametrize("autocommit", [True, False])
def test_a_function_that_rolls_back_or_hides_an_error_loses_and_repeats_nothing(topic, ledger, autocommit):
    def hide_error(db):
        with suppress(psycopg.Error):
            db.execute("SELECT 1 / 0")

    mistakes = {"b": lambda db: db.rollback(), "e": hide_error}

    def apply(message, db):
        ledger.insert(message, db)
        mistakes.pop(message.value().decode(), bool)(db)

    with topic.running(onceward.kafka.consume_in_tx, partial(ledger.connect, autocommit=autocommit), apply):
        for values in ("abc", "de"):
            topic.send(*values)
            topic.drained()
    assert (ledger.rows(), topic.reasons()) == (list("abcde"), [])


@pytest.mark.parametrize("autocommit", [True, False])
def test_a_function_that_commits_loses_nothing_silently(topic, ledger, monkeypatch, autocommit):
    monkeypatch.setattr(batches, "_SECONDS_MAX", 600)
    monkeypatch.setattr(partition, "_BATCH_WAIT", 1)

    def apply(message, db):
        ledger.insert(message, db)
        if message.value() in (b"b", b"e", b"h"):
            db.execute("COMMIT")
        if message.value() == b"h":
            raise ConnectionError("the commit was the last thing that worked")

    connect = partial(ledger.connect, autocommit=autocommit)
    with topic.running(onceward.kafka.consume_in_tx, connect, apply, max_attempts=1):
        topic.send(*"abc")
        topic.drained()
        assert (ledger.rows(), topic.reasons()) == (list("abc"), [])
        for values in (["d", "e", "poison", "f"], "ghi"):
            topic.send(*values)
            topic.drained()
    rows = ledger.rows()
    reported = {value.decode() for value, headers in topic.dead_letters() if "committed" in headers["onceward-reason"]}
    assert len(rows) == len(set(rows))
    assert reported | set(rows) >= set("abcdefghi")


@pytest.mark.parametrize("kind", ["sqlite3", "session"])
def test_other_connections_work(topic, tmp_path, caplog, kind):
    def plain():
        return closing(sqlite3.connect(tmp_path / "db"))

    def apply(message, db):
        sql = f"INSERT INTO t VALUES ('{message.value().decode()}')"
        db.execute(sql if kind == "sqlite3" else sqlalchemy.text(sql))

    with plain() as db:
        db.executescript(f"{onceward.SCHEMA}; CREATE TABLE t (id)")
        sessions = sessionmaker(sqlalchemy.create_engine(f"sqlite:///{tmp_path}/db"))
        topic.send(*map(keyed, "abac"))
        with topic.running(onceward.kafka.consume_in_tx, plain if kind == "sqlite3" else sessions, apply):
            topic.drained()
        assert db.execute("SELECT id FROM t").fetchall() == [("a",), ("b",), ("c",)]
    assert "a batch failed" not in caplog.text


@pytest.mark.parametrize(
    ("connection", "options", "text"),
    [
        (lambda: closing(sqlite3.connect(":memory:")), {}, "onceward_effects, see SCHEMA"),
        (lambda: nullcontext("postgresql://"), {}, "gave a str, but must give a blocking connection"),
        (lambda: sqlalchemy.create_engine("sqlite://").begin(), {}, "already in a transaction"),
        (connect, {"repeatable": False}, "always repeatable"),
        (None, {}, "connect and apply must be functions"),
    ],
)
def test_a_setup_that_would_dead_letter_every_record_is_rejected_at_startup(client, connection, options, text):
    config = {"bootstrap.servers": os.environ["KAFKA_BROKERS"], "group.id": "g"}
    with pytest.raises(Exception, match=text):
        onceward.kafka.consume_in_tx(client, config, ["t"], connection, print, dead_letters="stop", **options)
