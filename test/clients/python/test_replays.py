"""A replay equals the first result, or the caller gets the documented warning and error."""

import os
import sqlite3
import subprocess
import sys
import warnings
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any, Literal
from uuid import UUID, uuid4

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st
from pydantic import AliasChoices, AliasPath, BaseModel, Field, RootModel, SecretStr, v1
from support import LONG_LEASE, record_of

import onceward
from onceward import attempt

pytestmark = pytest.mark.filterwarnings("error::onceward.ReplayDiffers")

Paid = make_dataclass("Paid", [("order", str)])
Refunded = make_dataclass("Refunded", [("order", str)])
Declined = make_dataclass("Declined", [("order", str), ("reason", str)])
Open = make_dataclass("Open", [("state", Literal["open"])])
Closed = make_dataclass("Closed", [("state", Literal["closed"])])


@dataclass(frozen=True)
class Generated:
    id: UUID = field(init=False, default_factory=uuid4)


@dataclass
class Converted:
    cents: int

    def __post_init__(self):
        self.cents *= 100


class Fees(BaseModel):
    fee: int = Field(0, serialization_alias="feeCents")
    tax: int = Field(0, validation_alias=AliasChoices("vat", "gst"))
    tip: int = Field(0, validation_alias=AliasPath("extras", 1), serialization_alias="tipCents")


class Invoice(BaseModel):
    fees: dict[str, list[Fees]] | None = Field(serialization_alias="allFees")


class Card(BaseModel):
    number: SecretStr


class Legacy(v1.BaseModel):
    amount: Decimal = v1.Field(alias="total")


FEES = Fees(fee=30, vat=19, extras=[0, 5])
EXACT = [
    (Paid | Declined, Declined("17", "no funds")),
    (Paid | Refunded | None, Refunded("17")),
    (list[Paid | Declined], [Declined("17", "no funds"), Paid("18")]),
    (list[Open | Closed], [Closed("closed")]),
    (str | Decimal, Decimal("1.10")),
    (Generated, Generated()),
    (Converted, Converted(3)),
    (Fees, FEES),
    (Invoice, Invoice(fees={"card": [FEES]})),
    (RootModel[list[Fees]], RootModel[list[Fees]]([FEES])),
    (Legacy, Legacy(total=Decimal("0.10000000000000000001"))),
]
INEXACT = [
    (Card, Card(number="4242"), "number"),
    (list[Paid | Refunded], [Paid("1"), Refunded("2")], r"\[1\]"),
    (dict[str, str | Decimal], {"total": Decimal(1)}, "total"),
]


@pytest.mark.parametrize(("hint", "value"), EXACT)
def test_a_replay_equals_the_first_result(client, key, hint, value):
    client.once(key, key, lambda: value, returns=hint)
    assert client.once(key, key, pytest.fail, returns=hint) == value


@pytest.mark.parametrize(("hint", "value", "path"), INEXACT)
def test_a_result_that_cannot_be_restored_warns_once_and_fails(client, key, hint, value, path):
    with pytest.warns(onceward.ReplayDiffers, match=f"field {path} "):
        assert client.once(key, key, lambda: value, returns=hint) is value
    client.once(key, "another key", lambda: value, returns=hint)
    with pytest.raises(onceward.NotRun, match=f"field {path} ") as error:
        client.once(key, key, pytest.fail, returns=hint)
    assert error.value.outcome == "RESULT_GONE"
    assert b"4242" not in record_of(key, key).result.body


@pytest.mark.parametrize(
    ("hint", "value", "replay"),
    [
        (dict[str, Any], {"total": Decimal(1)}, {"total": "1"}),
        (Any, Paid("17"), {"order": "17"}),
        (Paid, {"order": "17"}, Paid("17")),
    ],
)
def test_an_undeclared_type_only_warns(client, key, hint, value, replay):
    with pytest.warns(onceward.ReplayDiffers, match="another type"):
        client.once(key, key, lambda: value, returns=hint)
    assert client.once(key, key, pytest.fail, returns=hint) == replay


def recovered(client, key, hint, value):
    """What `in_tx` returns in the attempt after a crash."""
    tx, seen = sqlite3.connect(":memory:"), []
    tx.execute(onceward.SCHEMA)

    def crash():
        seen.append(attempt().in_tx(tx, lambda: value if attempt().number == 1 else pytest.fail()))
        raise ConnectionError

    for _ in range(2):
        with pytest.raises(ConnectionError):
            client.once(key, key, crash, returns=hint, **LONG_LEASE)
    return seen[1]


@pytest.mark.parametrize(("hint", "value"), [*EXACT, (Paid, {"order": "17"})])
def test_a_row_restores_the_result_of_a_lambda(client, key, hint, value):
    assert recovered(client, key, hint, value) == value


@pytest.mark.parametrize(("hint", "value", "path"), INEXACT)
def test_a_row_does_not_return_a_different_result(client, key, hint, value, path):
    with pytest.warns(onceward.ReplayDiffers), pytest.raises(onceward.NotRun, match=f"field {path} "):
        recovered(client, key, hint, value)


def test_secrets_count_in_a_fingerprint(client, key):
    def charge(number):
        return client.once(key, key, lambda: uuid4().hex, fingerprint={"cards": [Card(number=number)]})

    assert charge("4242") == charge("4242")
    with pytest.raises(onceward.NotRun, match="another request"):
        charge("5555")


def test_a_released_fingerprint_still_matches(client, key):
    client.once(key, key, lambda: "receipt", fingerprint=b'{"number":"**********"}')  # As b3cb2b8 wrote it.
    assert client.once(key, key, pytest.fail, fingerprint=Card(number="4242"), returns=str) == "receipt"


def test_a_set_has_the_same_fingerprint_in_every_process(key):
    program = f"""import onceward, os, pydantic
order = pydantic.create_model("Order", tags=set[str])(tags=set("abcdefgh"))
print(onceward.Client().once("charge", "{key}", os.getpid, fingerprint=order))"""
    command = [sys.executable, "-c", program]
    assert len({subprocess.check_output(command, env={**os.environ, "PYTHONHASHSEED": n}) for n in "12"}) == 1


def composed(inner):
    """Strategies for (type, strategy for its values)."""

    def in_dataclass(pair):
        kind = make_dataclass("Box", [("content", pair[0])])
        return kind, pair[1].map(kind)

    return st.one_of(
        inner.map(lambda pair: (list[pair[0]], st.lists(pair[1], max_size=3))),
        inner.map(lambda pair: (dict[int, pair[0]], st.dictionaries(st.integers(), pair[1], max_size=3))),
        inner.map(lambda pair: (Any, pair[1])),
        inner.map(lambda pair: (dict[str, pair[0]], st.dictionaries(st.text(), pair[1], max_size=3))),
        inner.map(in_dataclass),
        st.builds(lambda a, b: (a[0] | b[0], a[1] | b[1]), inner, inner),
        st.builds(lambda a, b: (tuple[a[0], b[0]], st.tuples(a[1], b[1])), inner, inner),
    )


SIMPLE = [str, int, bool, bytes, UUID, date, datetime, timedelta, frozenset[int], Paid, Refunded, Declined]
LEAVES = [(kind, st.from_type(kind)) for kind in SIMPLE]
LEAVES += [(Decimal, st.decimals(allow_nan=False)), (float, st.floats(allow_nan=False, allow_infinity=False))]
LEAVES += [(hint, st.just(value)) for hint, value, *_ in EXACT + INEXACT]


@seed(int(os.environ.get("ONCEWARD_SEED", "1")))
@settings(max_examples=300, deadline=None, database=None, suppress_health_check=list(HealthCheck))
@given(st.recursive(st.sampled_from(LEAVES), composed, max_leaves=5), st.data())
def test_generated_results_are_replayed_or_reported(client, pair, data):
    hint, value, key = pair[0], data.draw(pair[1]), uuid4().hex
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("ignore")
        warnings.simplefilter("always", onceward.ReplayDiffers)
        assert client.once(key, key, lambda: value, returns=hint) is value
    if not caught:
        assert client.once(key, key, pytest.fail, returns=hint) == value
    elif "RESULT_GONE" in str(caught[0].message):
        with pytest.raises(onceward.NotRun, match="would differ"):
            client.once(key, key, pytest.fail, returns=hint)
    else:
        client.once(key, key, pytest.fail, returns=hint)
