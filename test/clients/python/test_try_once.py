"""What is specific to `try_once` and `key_of` in Python, with the test clients. ../try-once has the statuses."""

import asyncio
import json
from dataclasses import dataclass
from datetime import UTC, date, datetime
from enum import Enum
from functools import partial
from pathlib import Path
from unittest.mock import Mock
from uuid import UUID

import pytest

from onceward import Fatal, Happened, NotRun, Outcome, Retryable, Status, key_of, testing

VECTORS = json.loads((Path(__file__).parents[1] / "try-once/keys.json").read_bytes())


@dataclass
class Refund:
    cents: int


def refund(cents: int) -> Refund:
    return Refund(cents)


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_key_of_matches_the_shared_vectors(vector):
    if vector["key"] is None:
        with pytest.raises(ValueError if "surrogate" in vector["name"] else TypeError):
            key_of(*vector["parts"])
    else:
        assert key_of(*vector["parts"]) == vector["key"]


def test_key_of_accepts_a_uuid_and_rejects_a_whole_float():
    text = "0a1b2c3d-0000-4000-8000-00000000000f"
    assert key_of(UUID(text.upper())) == key_of(text) == text
    with pytest.raises(TypeError, match="each part"):
        key_of(20.0)


def test_key_of_accepts_a_date_and_rejects_a_datetime():
    assert key_of("payout", date(2027, 1, 9)) == key_of("payout", "2027-01-09") == "payout/2027-01-09"
    with pytest.raises(TypeError, match="scheduled day"):
        key_of("payout", datetime(2027, 1, 9, tzinfo=UTC))


@pytest.mark.parametrize("member", [Enum("Kind", {"A": "a"}, type=str).A, Enum("Level", {"A": 1}, type=int).A])
def test_key_of_rejects_an_enum_whose_text_is_not_its_value(member):
    with pytest.raises(TypeError, match="two spellings"):
        key_of(member)


def test_key_of_accepts_an_enum_whose_text_is_its_value():
    assert key_of(Status.DONE) == "DONE"


@pytest.mark.parametrize(("effect", "args"), [(refund, (5,)), (partial(refund, cents=5), ())])
def test_a_replay_has_the_return_type_of_the_effect(effect, args):
    client = testing.client()
    tries = [client.try_once("refund", "k", effect, *args) for _ in range(2)]
    assert [(tried.result, tried.replayed) for tried in tries] == [(Refund(5), False), (Refund(5), True)]


async def test_a_crash_is_done_and_the_next_call_needs_a_review():
    client, runs = testing.async_client(), []

    async def send() -> None:
        runs.append(1)

    testing.crash_after_effect(client=client)
    tries = [await client.try_once("refund", "k", send, detached=True) for _ in range(2)]
    assert [(tried.status, tried.outcome) for tried in tries] == [
        (Status.DONE, Outcome.NO_ANSWER),
        (Status.REVIEW, Outcome.UNRESOLVED),
    ]
    assert runs == [1]


@pytest.mark.parametrize(
    ("error", "status"),
    [(None, Status.DONE), (Retryable(), Status.LATER), (Fatal(), Status.FAILED), (OSError(), Status.REVIEW)],
)
def test_no_status_can_be_used_as_a_bool(error, status):
    tried = testing.client().try_once("refund", "k", Mock(side_effect=error, return_value=1))
    assert tried.status is status
    with pytest.raises(TypeError, match=r"compare tried\.status"):
        bool(tried)


def test_the_default_options_of_a_client_count():
    client, effect = testing.client(repeatable=True), Mock(side_effect=OSError)
    assert client.try_once("refund", "a", effect).status is Status.LATER
    assert client.try_once("refund", "b", effect, repeatable=False).status is Status.REVIEW


def test_the_blocking_client_rejects_an_async_effect():
    async def send() -> None: ...

    with pytest.raises(TypeError, match="use AsyncClient"):
        testing.client().try_once("refund", "k", send)


def test_an_inner_error_is_forgotten_once_that_call_has_succeeded():
    client = testing.client()
    client.try_once("charge", "k", Mock(side_effect=OSError))
    testing.advance_time(3600, client=client)

    def order():
        with pytest.raises(NotRun, match="unknown"):
            client.once("charge", "k", int)
        client.once("charge", "k", int, ask=lambda: Happened(1))
        raise Retryable

    assert client.try_once("order", "k", order).status is Status.LATER


def test_a_nested_call_warns_once_and_still_runs(caplog):
    client, mail = testing.client(), Mock(return_value=1)
    client.try_once("nested-mail", "alone", mail)
    assert caplog.messages == []
    for key in "ab":
        client.once("order", key, lambda key: client.try_once("nested-mail", key, mail).result, key)
    assert ["Use once there" in message for message in caplog.messages] == [True]
    assert mail.call_count == 3


def test_the_error_that_the_caller_is_handling_is_no_cause():
    client = testing.client()
    try:
        client.once("ship", "k", Mock(side_effect=Fatal("sold out")))
    except Fatal:
        direct = client.try_once("refund", "k", Mock(side_effect=Retryable))
        inner = partial(client.once, "pay", "k", Mock(side_effect=Retryable))
        nested = client.try_once("refund", "nested", inner, repeatable=True)
    assert (direct.status, nested.status) == (Status.LATER, Status.LATER)


async def test_a_final_error_in_a_group_is_a_cause():
    client = testing.async_client()

    async def decline() -> None:
        raise Fatal("declined")

    async def order() -> None:
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(client.once("pay", "k", decline))
        except Exception as errors:
            raise Retryable from errors

    assert (await client.try_once("order", "k", order)).status is Status.REVIEW
