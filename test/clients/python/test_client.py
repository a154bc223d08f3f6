"""The decorator, invalid arguments, nested calls, ordering and workflows."""

import math
import pickle
from typing import Any

import pytest

import onceward
from onceward.v1.types_pb2 import Ordering


def test_the_decorator(client: onceward.Client, key: str) -> None:
    """The function keeps its name, and happens once for each key."""
    runs = []

    @client.once("charge", key=lambda order, cents: order, fingerprint=lambda order, cents: cents)
    def charge(order: str, cents: int) -> tuple[str, int]:
        """Charges an order."""
        runs.append(onceward.attempt().number)
        return order, cents

    assert charge(key, cents=5) == charge(key, 5) == (key, 5)
    assert runs == [1]
    assert (charge.__name__, charge.__doc__) == ("charge", "Charges an order.")
    with pytest.raises(onceward.NotRun) as refused:
        charge(key, 6)
    assert refused.value.outcome == "MISMATCH"


async def test_a_call_instead_of_a_function(aclient, key):
    """Only a coroutine that has not started leaves the key free."""

    async def charge():
        return "receipt"

    with pytest.raises(onceward.NotRun, match="must be a function"):
        await aclient.once("charge", key, charge())
    assert await aclient.once("charge", key, charge) == "receipt"
    with pytest.raises(TypeError, match=r"must be a function.*already started"):
        await aclient.once("refund", key, await charge(), lease_time=0.5)
    with pytest.raises(onceward.NotRun, match="onceward list --namespace default --operation refund"):
        await aclient.once("refund", key, charge)


def test_sequence_zero_is_explained(client, key):
    with pytest.raises(onceward.NotRun, match="streams start at 1"):
        client.once("apply", key, list, stream=key, place=0)


def test_the_error_of_an_inner_call(client: onceward.Client, key: str) -> None:
    """It says nothing of the effect around it, which may have done something before."""

    def inner() -> None:
        raise onceward.Retryable("no connection")

    def outer() -> None:
        client.once("inner", key, inner)

    with pytest.raises(onceward.EffectError, match="no connection"):
        client.once("outer", key, outer)
    with pytest.raises(onceward.NotRun) as held:
        client.once("outer", key, outer, wait=0)
    assert held.value.outcome == "IN_PROGRESS"


@pytest.mark.parametrize(
    ("asked", "text"),
    [
        ({"key": ""}, "the key is empty: pass the id"),
        ({"key": "x" * 600}, "the key is 600 bytes, over the limit of 512: hash it"),
        ({"key": 7.5}, "the key is of type float: convert it"),
        ({"lease_time": 0}, "lease_time is 0, but must be at least"),
        ({"lease_time": 0.001}, "lease_ms"),
        ({"stream": "s"}, "needs stream=… and exactly one of place=…"),
        ({"fingerprint": 1.5}, "1.5 is a float"),
    ],
)
def test_a_call_that_is_wrong(client: onceward.Client, key: str, asked: dict[str, Any], text: str) -> None:
    """The error says what to mend, and nothing has run."""
    asked = {"key": key, **asked}
    with pytest.raises(onceward.NotRun, match=text) as refused:
        client.once("charge", asked.pop("key"), lambda: 1 / 0, **asked)
    assert refused.value.outcome == "REFUSED"
    assert str(pickle.loads(pickle.dumps(refused.value))) == str(refused.value)


def test_an_address_that_is_wrong() -> None:
    """The error says what it has to be."""
    with pytest.raises(ValueError, match=r"use '127\.0\.0\.1:7600'"):
        onceward.Client("http://127.0.0.1:7600/")
    with pytest.raises(ValueError, match="must be host:port or unix:/path"):
        onceward.AsyncClient("localhost")


async def test_a_function_of_the_other_kind(client: onceward.Client, aclient: onceward.AsyncClient, key: str) -> None:
    """A coroutine is not taken for a result, nor a result for a coroutine."""

    async def effect() -> str:
        raise AssertionError

    with pytest.raises(TypeError, match="use AsyncClient"):
        client.once("charge", key, effect)
    blocking: Any = lambda: "receipt"  # noqa: E731
    assert await aclient.once("charge", key, blocking) == "receipt"


def test_the_order_of_messages(client: onceward.Client, key: str) -> None:
    """Each place waits for the one before it."""
    places = [3, 1, 1, 2, 3]
    verdicts = [client.handle("apply", f"{key}/{place}", lambda: None, stream=key, place=place) for place in places]
    assert [verdict.action for verdict in verdicts] == ["later", "ack", "ack", "ack", "ack"]


def test_a_workflow(client: onceward.Client, key: str) -> None:
    """A workflow that is started again goes on behind its last step."""
    runs = []

    def step(name: str) -> str:
        runs.append(name)
        return name

    for _ in range(2):
        flow = client.workflow("checkout", key)
        assert [flow.step("pay", step, "paid"), flow.step("ship", step, "sent")] == ["paid", "sent"]
    assert runs == ["paid", "sent"]


def test_handle_stops_retrying_its_complete_when_the_client_is_closed(key):
    client = onceward.Client()
    verdict = client.handle("message", key, client.close, retry_for=math.inf)
    assert (verdict.action, "the client was closed" in str(verdict.error)) == ("later", True)


async def test_the_asyncio_client_stops_retrying_it_too(key):
    client = onceward.AsyncClient()
    verdict = await client.handle("message", key, client.close, retry_for=math.inf)
    assert (verdict.action, "the client was closed" in str(verdict.error)) == ("later", True)


def test_the_error_for_sequence_number_0_names_an_option_that_works(client, key):
    with pytest.raises(
        onceward.NotRun, match=r"pass ordering=Ordering\(mode=Ordering.STRICT_NEXT, sequence=n, initial=0"
    ):
        client.once("apply", key, lambda: "first", stream=key, place=0)
    ordering = Ordering(mode=Ordering.STRICT_NEXT, sequence=0, initial=0)
    assert client.once("apply", key, lambda: "first", stream=key, ordering=ordering) == "first"
