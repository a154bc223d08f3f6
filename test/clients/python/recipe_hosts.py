"""Runs the manual's recipes for test/docs/recipes/python.ts, in a forked process for each connection.

A connection carries lines of JSON: first the recipe, which gets "ready", and then one key and body for each try.
The brokers' libraries are stand-ins. A try gets the HTTP response, the reason of its dead letter, or "".
"""

import ast
import asyncio
import contextlib
import gc
import itertools
import json
import logging
import os
import queue
import socketserver
import sys
import threading
from functools import partial
from types import ModuleType
from types import SimpleNamespace as Given
from unittest.mock import AsyncMock, MagicMock

import aio_pika
import aiormq
import asyncpg
import confluent_kafka
import confluent_kafka.admin
import django.test
import psycopg
from django.conf import settings
from django.db import connection
from django.urls import path
from fastapi.testclient import TestClient

# The adapter imports these two classes by name.
producer = MagicMock()
confluent_kafka.Producer = lambda _: producer
confluent_kafka.admin.AdminClient = lambda _: Given(poll=lambda _: None, describe_topics=lambda *_, **__: {})

import onceward.fastapi  # noqa: E402
import onceward.kafka  # noqa: E402
import onceward.rabbitmq  # noqa: E402


def fastapi(code, tries, reply):
    exec(code, names := {})
    with TestClient(names["app"], raise_server_exceptions=False) as http:
        reply("ready")
        while sent := tries.get():
            headers = {"Authorization": "Bearer token", "Idempotency-Key": sent.key}
            response = http.post("/payments", json=json.loads(sent.body), headers=headers)
            reply(f"{response.status_code} {response.text}")


def rest_framework(code, tries, reply):
    host = psycopg.conninfo.conninfo_to_dict(os.environ["DATABASE_URL"])
    database = {"HOST": host["host"], "USER": host["user"], "NAME": host["dbname"]}
    urls = ModuleType("urls")
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **database}},
        MIDDLEWARE=["onceward.django.IdempotencyKey"],
        ONCEWARD={"SCOPE": lambda request: "customer-1"},
        REST_FRAMEWORK={"DEFAULT_AUTHENTICATION_CLASSES": [], "UNAUTHENTICATED_USER": None},
        ROOT_URLCONF=urls,
        SECRET_KEY="test",
    )
    django.setup()
    from rest_framework import response, serializers, viewsets  # noqa: PLC0415 (they read the settings)

    class PaymentSerializer(serializers.Serializer):
        cents = serializers.IntegerField()

        def validate_cents(self, cents):
            if connection.cursor().execute("SELECT 1 FROM account WHERE balance < %s", [cents]).fetchone():
                raise serializers.ValidationError("insufficient funds")
            return cents

        def create(self, data):
            sql = "INSERT INTO payments (customer, reference, cents) VALUES ('', '', %(cents)s)"
            connection.cursor().execute(sql, data)
            return data

    names = {**globals(), "viewsets": viewsets, "Response": response.Response, "PaymentSerializer": PaymentSerializer}
    exec(code, names)
    urls.urlpatterns = [path("payments", names["Payments"].as_view({"post": "create"}))]
    http = django.test.Client()
    reply("ready")
    while sent := tries.get():
        got = http.post("/payments", sent.body, "application/json", headers={"Idempotency-Key": sent.key})
        reply(f"{got.status_code} {got.text}")


def kafka(code, tries, reply):
    offsets, reasons = itertools.count(), []

    def subscribe(_, on_assign, **__):
        on_assign(None, [confluent_kafka.TopicPartition("orders", 0)])
        reply("ready")

    def poll(timeout):
        with contextlib.suppress(queue.Empty):
            sent = tries.get(timeout=timeout)
            headers = [("idempotency-key", sent.key.encode())]
            return confluent_kafka.Message("orders", 0, next(offsets), value=sent.body.encode(), headers=headers)

    def produce(*_, headers, on_delivery):
        reasons.append(dict(headers)["onceward-reason"])
        on_delivery(None, None)

    def store_offsets(offsets):
        reply(reasons.pop() if reasons else "")

    producer.produce = produce
    consumer = Given(subscribe=subscribe, poll=poll, store_offsets=store_offsets, position=lambda _: [])
    confluent_kafka.Consumer = lambda _: consumer
    pool = Given(connection=partial(psycopg.connect, os.environ["DATABASE_URL"]))
    config = {"group.id": "billing"}
    exec(code, {"onceward": onceward, "json": json, "client": onceward.Client(), "config": config, "pool": pool})


def rabbitmq(code, tries, reply):
    reasons, tasks = [], []

    async def deliver(receive):
        reply("ready")
        while sent := await asyncio.to_thread(tries.get):
            message = Given(body=sent.body.encode(), headers={"idempotency-key": sent.key}, message_id=None, ack=ack)
            vars(message).update(exchange="shop", routing_key="", consumer_tag="", channel=channel, properties=Given())
            await receive(message)

    async def ack():
        reply(reasons.pop() if reasons else "")

    async def publish(_, properties, **__):
        reasons.append(properties.headers["onceward-reason"])
        return aiormq.spec.Basic.Ack()

    async def save_order(db, body):
        await db.execute("INSERT INTO orders (id) VALUES ($1)", json.loads(body)["id"])

    # One object is every connection and channel.
    channel = AsyncMock(is_closed=False, basic_publish=publish, on_consumer_cancel_callbacks=set())
    channel.closed = asyncio.Event().wait
    channel.connection.url.path = "/"
    channel.consume.side_effect = lambda receive: tasks.append(asyncio.create_task(deliver(receive)))
    channel.get_queue.return_value = Given(name="orders", channel=channel, consume=channel.consume)
    channel.channel.return_value = channel.get_underlay_channel.return_value = channel
    aio_pika.connect_robust = aiormq.connect = AsyncMock(return_value=channel)

    async def main():
        pool = await asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=1)
        names = {"pool": pool, "url": "", "save_order": save_order}
        await eval(compile(code, "recipe", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)

    asyncio.run(main())


class Host(socketserver.StreamRequestHandler):
    def handle(self):
        recipe, tries = json.loads(self.rfile.readline()), queue.SimpleQueue()
        os.environ.update(recipe["env"])
        threading.Thread(target=self.read, args=(tries,), daemon=True).start()
        DRIVERS[recipe["driver"]](
            recipe["code"], tries, lambda text: self.wfile.write(f"{json.dumps(text)}\n".encode())
        )

    def read(self, tries):
        """The end of the connection kills the host."""
        with contextlib.suppress(OSError):
            for line in self.rfile:
                tries.put(Given(**json.loads(line)))
        os._exit(0)


DRIVERS = {"fastapi": fastapi, "rest_framework": rest_framework, "kafka": kafka, "rabbitmq": rabbitmq}


class Server(socketserver.ForkingMixIn, socketserver.UnixStreamServer):
    pass


def report(record):
    """Prints the warnings about a recipe, which fail the trial. Dead letters and lost leases are expected."""
    if record.funcName == "log_once":
        print(record.getMessage(), flush=True)
    return record.levelno >= logging.ERROR


logging.getLogger("onceward").addFilter(report)
gc.freeze()  # A collection in a forked process would copy every page.
with Server(sys.argv[1], Host) as server:
    print("listening", flush=True)
    server.serve_forever()
