"""What the scenarios of clients/conformance do not say: Python's own ways, beside a real sidecar."""

import asyncio
import os
import pickle
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, TypedDict
from uuid import UUID, uuid4

import grpc
import pydantic
import pytest

import onceward
from onceward.v1.lease_pb2 import ForceReleaseRequest
from onceward.v1.lease_pb2_grpc import LeaseServiceStub


class Currency(Enum):
    """An enumeration."""

    EURO = "EUR"


class Line(NamedTuple):
    """A tuple with names."""

    article: str
    count: int


class Place(TypedDict):
    """A dict with names."""

    city: str


@dataclass
class Receipt:
    """A dataclass of everything that people keep in one."""

    number: UUID
    amount: Decimal
    at: datetime
    day: date
    currency: Currency
    lines: tuple[Line, ...]
    place: Place | None = None
    before: "Receipt | None" = None
    tags: set[str] = field(default_factory=set)
    took: timedelta = timedelta(0)
    seal: bytes = b""


class Model(pydantic.BaseModel):
    """A model of pydantic."""

    amount: Decimal = pydantic.Field(alias="amountInEuro")
    day: date


RECEIPT = Receipt(
    number=uuid4(),
    amount=Decimal("12.50"),
    at=datetime(2026, 12, 24, 18, tzinfo=timezone.utc),
    day=date(2026, 12, 24),
    currency=Currency.EURO,
    lines=(Line("tea", 2),),
    place={"city": "Kiel"},
    before=Receipt(uuid4(), Decimal(1), datetime(2026, 1, 1), date(2026, 1, 1), Currency.EURO, ()),
    tags={"gift"},
    took=timedelta(seconds=1.5),
    seal=b"\0\xff",
)


def receipt() -> Receipt:
    """Returns a dataclass."""
    return RECEIPT


def model() -> Model:
    """Returns a model."""
    return Model(amountInEuro=Decimal("12.50"), day=date(2026, 12, 24))


def models() -> dict[int, list[Model]]:
    """Returns models within others."""
    return {7: [model()]}


def nothing() -> None:
    """Returns nothing."""


@pytest.mark.parametrize("effect", [receipt, model, models, nothing])
def test_what_is_replayed_has_the_return_type(client: onceward.Client, key: str, effect: Callable[[], Any]) -> None:
    """Whatever people return comes back equal."""
    first = client.once("charge", key, effect)
    assert client.once("charge", key, effect) == first == effect()


def test_a_return_type_that_is_no_json(client: onceward.Client, key: str) -> None:
    """It is refused before anything runs."""

    def effect() -> threading.Thread:
        raise AssertionError

    with pytest.raises(TypeError, match="Thread cannot be restored from JSON: return a dataclass, a pydantic model"):
        client.once("charge", key, effect)


def test_the_decorator(client: onceward.Client, key: str) -> None:
    """The function keeps its name, and happens once for each key."""
    runs = []

    @client.once("charge", key=lambda order, cents: order, fingerprint=lambda order, cents: cents)
    def charge(order: str, cents: int) -> Line:
        """Charges an order."""
        runs.append(onceward.attempt().number)
        return Line(order, cents)

    assert charge(key, cents=5) == charge(key, 5) == Line(key, 5)
    assert runs == [1]
    assert (charge.__name__, charge.__doc__) == ("charge", "Charges an order.")
    with pytest.raises(onceward.NotRun) as refused:
        charge(key, 6)
    assert refused.value.outcome == "MISMATCH"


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


def test_a_result_that_cannot_be_kept(client: onceward.Client, key: str) -> None:
    """The effect has run, and does not run again."""
    with pytest.raises(onceward.NotStored, match="lock") as stored:
        client.once("charge", key, threading.Lock)
    assert stored.value.result is not None
    with pytest.raises(onceward.NotRun) as gone:
        client.once("charge", key, lambda: "again")
    assert gone.value.outcome == "RESULT_GONE"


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


async def test_a_caller_who_leaves(aclient: onceward.AsyncClient, key: str) -> None:
    """What has run meanwhile is stored, and a detached effect goes on."""

    async def effect() -> str:
        caller.cancel()
        await asyncio.sleep(0.01)
        return "receipt"

    caller = asyncio.ensure_future(aclient.once("charge", key, effect, detached=True))
    with pytest.raises(asyncio.CancelledError):
        await caller
    assert await aclient.once("charge", key, effect) == "receipt"


async def test_a_caller_who_has_less_time_than_the_lease(aclient: onceward.AsyncClient, key: str) -> None:
    """The error says what to change."""
    first = asyncio.ensure_future(aclient.once("charge", key, asyncio.sleep, 30))
    await asyncio.sleep(0.2)
    with pytest.raises(onceward.NotRun, match="increase wait, or set a shorter lease_time"):
        await aclient.once("charge", key, asyncio.sleep, 0, wait=0.1)
    with pytest.raises(asyncio.TimeoutError) as late:
        await asyncio.wait_for(aclient.once("charge", key, asyncio.sleep, 0, wait=1), 0.3)
    if sys.version_info >= (3, 12):
        assert "shorter lease_time" in "".join(traceback.format_exception(late.value))
    first.cancel()


async def test_a_caller_who_leaves_before(aclient: onceward.AsyncClient, key: str) -> None:
    """An attempt that has started for nobody is given back."""
    caller = asyncio.ensure_future(aclient.once("charge", key, asyncio.sleep, 0))
    await asyncio.sleep(0)
    caller.cancel()
    with pytest.raises(asyncio.CancelledError):
        await caller

    async def effect() -> str:
        return "receipt"

    assert await aclient.once("charge", key, effect, wait=5) == "receipt"


def test_a_client_that_outlives_its_loop(key: str) -> None:
    """A global AsyncClient is used by one loop after the other."""
    client = onceward.AsyncClient()

    async def effect() -> str:
        return "receipt"

    async def charge() -> str:
        return await client.once("charge", key, effect)

    assert asyncio.run(charge()) == asyncio.run(charge()) == "receipt"


def test_many_threads_at_once(client: onceward.Client, key: str) -> None:
    """They get one result."""
    runs = []
    with ThreadPoolExecutor(16) as threads:
        results = set(threads.map(lambda _: client.once("charge", key, lambda: runs.append(1) or "receipt"), range(64)))
    assert (results, runs) == ({"receipt"}, [1])


PRELOADED = """
import multiprocessing, onceward, sys
client = onceward.Client()

def charge(key):
    return client.once("charge", key, lambda: "receipt")

with multiprocessing.get_context("fork").Pool(2) as pool:
    assert pool.map(charge, [sys.argv[1]] * 2) == ["receipt", "receipt"]
assert charge(sys.argv[1]) == "receipt"
"""


def test_a_fork_before_the_first_call(key: str) -> None:
    """Each process has a connection of its own."""
    subprocess.run([sys.executable, "-c", PRELOADED, key], check=True, timeout=60)


def test_a_lease(client: onceward.Client, key: str) -> None:
    """One holder at a time, and the token rises."""
    with client.lease(key, ttl=5) as first, pytest.raises(onceward.NotRun, match="is held by"):
        client.lease(key, wait=0).__enter__()
    with client.lease(key, wait=0) as second:
        assert second.token > first.token


async def test_a_lease_that_is_lost(aclient: onceward.AsyncClient, key: str) -> None:
    """Its block is cancelled."""
    with pytest.raises(onceward.LeaseLost):
        async with aclient.lease(key, ttl=0.3) as lease:
            with grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"]) as channel:
                LeaseServiceStub(channel).ForceRelease(ForceReleaseRequest(resource=key, reason="test"), timeout=5)
            await asyncio.sleep(30)
    assert lease.lost
    await asyncio.sleep(0)  # The task is not cancelled any more.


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
