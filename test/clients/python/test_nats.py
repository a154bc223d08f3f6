"""Messages of a real NATS JetStream at TEST_NATS."""

import asyncio
import os
from pathlib import Path
from uuid import uuid4

import nats
import pytest
from nats.js.api import ConsumerConfig

import onceward
import onceward.nats


async def consume(client, stream, apply, until):
    """Handles what the stream delivers, several messages at a time, until the event is set."""
    connection = await nats.connect(os.environ["TEST_NATS"])
    js = connection.jetstream()
    config = ConsumerConfig(ack_wait=2, max_ack_pending=10)
    subscription = await js.pull_subscribe(f"{stream}.*", durable="worker", config=config)

    async def one(message):
        place = int(message.headers["place"])
        key = message.headers["Nats-Msg-Id"]
        await onceward.nats.handle(
            client, "apply", key, message, apply, place, stream=stream, place=place, dead_letters=broken
        )

    running = set()
    while not until.is_set():
        try:
            for message in await subscription.fetch(5, timeout=0.5):
                running.add(task := asyncio.create_task(one(message)))
                task.add_done_callback(running.discard)
        except nats.errors.TimeoutError:
            continue
    await asyncio.gather(*running)
    await connection.close()


async def test_messages_are_applied_once_and_in_order_however_they_are_delivered():
    stream = f"orders-{uuid4().hex}"
    applied, done = [], asyncio.Event()

    async def apply(place):
        if place == 1:
            await asyncio.sleep(3)  # Longer than ack_wait: it would be delivered again meanwhile.
        applied.append(place)
        if len(applied) == 4:
            done.set()

    async with onceward.AsyncClient() as client:
        connection = await nats.connect(os.environ["TEST_NATS"])
        js = connection.jetstream()
        await js.add_stream(name=stream, subjects=[f"{stream}.*"], duplicate_window=0.1)
        for place in (2, 1, 1, 4, 3, 2):
            await js.publish(f"{stream}.event", b"", headers={"place": str(place), "Nats-Msg-Id": f"{stream}-{place}"})
            await asyncio.sleep(0.15)  # So that the server does not drop those that come twice.
        await asyncio.wait_for(asyncio.gather(*(consume(client, stream, apply, done) for _ in "ab")), 60)
        await connection.close()
    assert applied == [1, 2, 3, 4]


async def test_no_message_is_lost_when_every_effect_fails_once(aclient, key, caplog):
    parked = {}

    async def apply():
        raise ConnectionError("the database is restarting")

    async def park(message, letter):
        parked[message.data.decode()] = letter

    connection = await nats.connect(os.environ["TEST_NATS"])
    js = connection.jetstream()
    await js.add_stream(name=key, subjects=[key])
    for number in range(20):
        await js.publish(key, str(number).encode())
    subscription = await js.pull_subscribe(key, durable="worker")
    while len(parked) < 20:
        [message] = await subscription.fetch(1, timeout=30)
        await onceward.nats.handle(
            aclient, key, message.data.decode(), message, apply, dead_letters=park, lease_time=0.5
        )
    await connection.close()
    for number, letter in parked.items():
        assert letter.reason.startswith("UNRESOLVED: ")
        assert letter.headers == {"onceward-reason": letter.reason, "onceward-operation": key, "onceward-key": number}
    assert key not in caplog.text


def recipe_for(js, dead):
    recipe = {"js": js, "DEAD_SUBJECT": dead}
    page = (Path(__file__).parents[3] / "docs/reference/consumers.md").read_text()
    exec(page.split("<!-- tried: nats-python -->\n```python\n")[1].split("```")[0], recipe)
    return recipe


async def reject():
    raise onceward.Fatal("no such order")


@pytest.mark.parametrize("size", [0, 2**20 - 4096])
async def test_a_message_without_headers_is_parked_and_redriven_twice(aclient, key, size):
    connection = await nats.connect(os.environ["TEST_NATS"])
    js = connection.jetstream(timeout=30)
    recipe = recipe_for(js, f"{key}.dead")
    await js.add_stream(name=key, subjects=[f"{key}.*"], retention="interest")
    orders, letters = [await js.pull_subscribe(f"{key}.{name}", durable=name) for name in ("orders", "dead")]
    await js.publish(f"{key}.orders", bytes(size))
    [message] = await orders.fetch(1, timeout=30)
    for _ in range(2):
        await onceward.nats.handle(aclient, "bill", key, message, reject, dead_letters=recipe["park"])
        await recipe["redrive"]((await letters.fetch(1, timeout=30))[0])
        [message] = await orders.fetch(1, timeout=30)
        assert (len(message.data), message.headers) == (size, None)
    await connection.close()


@pytest.mark.parametrize("operations", [["bill"], ["bill", "ship"]], ids=["one work queue", "two consumers"])
async def test_jetstream_keeps_each_dead_letter_and_redrives_it_under_its_key(aclient, key, operations):
    connection = await nats.connect(os.environ["TEST_NATS"])
    js = connection.jetstream(timeout=30)
    subject, dead = f"{key}.orders", f"{key}.dead"
    recipe = recipe_for(js, dead)
    stream = {"name": key, "subjects": [subject, dead], "retention": "workqueue"}
    if len(operations) > 1:
        stream = {"name": key, "subjects": [subject]}
        await js.add_stream(name=f"{key}-dead", subjects=[dead])
    await js.add_stream(**stream, duplicate_window=3600)
    await js.publish(subject, b"order", stream=key, headers={"Nats-Msg-Id": key, "Tenant": "7"})
    for operation in operations:
        consumer = await js.pull_subscribe(subject, durable=operation)
        [message] = await consumer.fetch(1, timeout=30)
        verdict = await onceward.nats.handle(aclient, operation, key, message, reject, dead_letters=recipe["park"])
        assert verdict.action == "ack"

    letters = await js.pull_subscribe(dead, durable="letters")
    parked = [(await letters.fetch(1, timeout=30))[0] for _ in operations]
    assert [letter.headers["onceward-operation"] for letter in parked] == operations
    with pytest.raises(RuntimeError, match="duplicate window"):
        await recipe["redrive"](parked[0])
    await js.update_stream(**stream, duplicate_window=0.1)
    await recipe["redrive"]((await letters.fetch(1, timeout=30))[0])
    [again] = await consumer.fetch(1, timeout=30)
    assert (again.data, again.headers) == (b"order", {"Nats-Msg-Id": key, "Tenant": "7"})
    await connection.close()


class Recorded:
    """A message that notes what happens to it."""

    def __init__(self):
        self.events = []

    async def ack(self):
        self.events.append("ack")

    async def nak(self, delay):
        self.events.append(f"nak {delay:g}")

    async def term(self):
        self.events.append("term")

    async def in_progress(self):
        pass


def park(message, letter):
    message.events.append(letter.reason.partition(":")[0])


def broken(message, letter):
    raise ConnectionError


@pytest.mark.parametrize(
    ("message_id", "options", "events", "logged"),
    [
        ("ok", {"dead_letters": park}, ["ack"], []),
        ("fatal", {"dead_letters": park}, ["FAILED", "ack"], []),
        (None, {"dead_letters": park}, ["REFUSED", "term"], []),
        ("ok", {"dead_letters": park, "repeatible": True}, ["nak 5"], ["unknown onceward option: repeatible"]),
        ("ok", {"dead_letters": park, "retention": 10**10}, ["nak 5"], ["an option is wrong"]),
        ("m-7", {"dead_letters": park, "stream": "s" * 257, "place": 1}, ["nak 5"], ["wrong for the key 'm-7'"]),
        ("fatal", {"dead_letters": broken}, ["nak 5"], ["dead_letters failed"]),
    ],
)
async def test_a_message_is_stored_or_delayed_before_it_would_be_lost(
    aclient, key, caplog, *, message_id, options, events, logged
):
    async def apply():
        if message_id == "fatal":
            raise onceward.Fatal("no such order")

    for _ in range(2):
        message = Recorded()
        await onceward.nats.handle(aclient, key, message_id, message, apply, **options)
        assert message.events == events
    assert len(caplog.messages) == len(logged)
    assert all(text in caplog.text for text in logged)


@pytest.mark.parametrize("options", [{}, {"dead_letters": None}])
async def test_the_function_for_dead_letters_is_required(aclient, key, options):
    message = Recorded()
    with pytest.raises(TypeError, match="dead_letters"):
        await onceward.nats.handle(aclient, "apply", key, message, pytest.fail, **options)
    assert message.events == []


async def test_handle_rejects_a_misspelled_option(aclient, client, key):
    verdicts = [
        await aclient.handle("apply", key, asyncio.sleep, 0, repeatible=True),
        client.handle("apply", key, print, repeatible=True),
    ]
    assert [(verdict.action, verdict.outcome) for verdict in verdicts] == [("dead", "REFUSED")] * 2
