"""Enqueue against a real sidecar and target."""

import os
from dataclasses import dataclass
from decimal import Decimal

import httpx
import pytest
from pydantic import BaseModel, SecretStr
from support import until

import onceward


@dataclass
class Order:
    ref: str
    total: Decimal


class Tagged(BaseModel):
    ref: str
    tags: set[str]
    card: SecretStr | None = None


def delivered(key, count):
    """Waits for the deliveries that contain the key."""

    def read():
        return [one for one in httpx.get(os.environ["TEST_TARGET"], timeout=60).json() if key in one]

    until(lambda: len(read()) >= count)
    return read()


async def test_an_event_is_stored_once_for_both_clients(client, aclient, key):
    first = client.enqueue("orders", key, Order(key, Decimal("1.10")))
    again = await aclient.enqueue("orders", key, {"total": "1.10", "ref": key})
    assert (first.duplicate, again) == (False, onceward.Enqueued(first.event_id, True))
    with pytest.raises(onceward.NotEnqueued, match="enqueue failed") as error:
        await aclient.enqueue("orders", key, {"ref": key})
    assert error.value.outcome == "MISMATCH"
    assert delivered(key, 1) == [f'application/json {{"ref":"{key}","total":"1.10"}}']


def test_the_body_decides_the_content_type(client, key):
    client.enqueue("orders", 1, key.encode(), stream=key)
    client.enqueue("orders", 2, f"{key} €", stream=key)
    client.enqueue("orders", 3, key, stream=key, content_type="text/csv")
    client.enqueue("orders", 4, Tagged(ref=key, tags=set("cadb")), stream=key)
    assert delivered(key, 4) == [
        f"application/octet-stream {key}",
        f"text/plain; charset=utf-8 {key} €",
        f"text/csv {key}",
        f'application/json {{"card":null,"ref":"{key}","tags":["a","b","c","d"]}}',
    ]


def test_a_stream_is_delivered_in_sequence(client, key):
    client.enqueue("prices", "b", f"{key} 2", stream=key, sequence=2, namespace="payments")
    with onceward.Client(namespace="payments") as payments:
        payments.enqueue("prices", "a", f"{key} 1", stream=key, sequence=1)
    assert [one[-1] for one in delivered(key, 2)] == ["1", "2"]


def test_a_full_backlog_says_when_to_retry(client, key):
    with pytest.raises(onceward.NotEnqueued) as error:
        for number in range(2):
            client.enqueue("full", f"{key}{number}", None)
    assert (error.value.outcome, error.value.retry_after > 0) == ("INBOX_FULL", True)


def test_an_invalid_event_is_rejected_with_its_cause(client, key):
    for topic, name, body, cause in [
        ("nonsense", key, "", "topic"),
        ("orders", "", "", "key is empty"),
        ("orders", key, bytes(4 << 20), "over the limit"),
        ("orders", key, object(), "not JSON serializable"),
        ("orders", key, Tagged(ref=key, tags=set(), card="4242"), "asterisks"),
    ]:
        with pytest.raises(onceward.NotEnqueued, match=cause) as error:
            client.enqueue(topic, name, body)
        assert error.value.outcome == "REFUSED"
