"""How results are stored and replayed with their return type."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, TypedDict
from uuid import UUID, uuid4

import pydantic
import pytest

import onceward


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
    before: Receipt | None = None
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
    at=datetime(2026, 12, 24, 18, tzinfo=UTC),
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


def test_a_result_that_cannot_be_kept(client: onceward.Client, key: str) -> None:
    """The effect has run, and does not run again."""
    with pytest.raises(onceward.NotStored, match="lock") as stored:
        client.once("charge", key, threading.Lock)
    assert stored.value.result is not None
    with pytest.raises(onceward.NotRun) as gone:
        client.once("charge", key, lambda: "again")
    assert gone.value.outcome == "RESULT_GONE"
