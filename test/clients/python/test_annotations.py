"""Python evaluates annotations when they are first read, and a wrapper gets `__annotate__` instead of their values."""

import functools
from dataclasses import dataclass
from typing import TYPE_CHECKING
lazy from fractions import Fraction
lazy from uuid import UUID

import pytest

if TYPE_CHECKING:
    from decimal import Decimal


@dataclass
class Receipt:
    cents: int


class Traced:
    """A decorator that is a class."""

    def __init__(self, function):
        functools.update_wrapper(self, function)

    def __call__(self, *args):
        return self.__wrapped__(*args)


def traced(function):
    @functools.wraps(function)
    def wrapper(*args):
        return function(*args)

    return wrapper


def charge(cents: int) -> Receipt:
    return Receipt(cents)


def charge_decimal(cents: Decimal) -> Receipt:
    return Receipt(int(cents))


class Till:
    def charge(self, cents: Decimal) -> Receipt:
        return Receipt(int(cents))

    __call__ = charge


@pytest.mark.parametrize("wrap", [functools.cache, Traced, traced])
@pytest.mark.parametrize("effect", [charge, charge_decimal])
def test_a_wrapped_effect_keeps_its_return_type(client, key, wrap, effect):
    assert [client.once("charge", key, wrap(effect), 5) for _ in range(2)] == [Receipt(5)] * 2


@pytest.mark.parametrize("effect", [charge_decimal, Till().charge, Till()])
def test_a_parameter_type_may_exist_only_for_type_checkers(client, key, effect):
    assert [client.once("charge", key, effect, 5) for _ in range(2)] == [Receipt(5)] * 2


def test_a_local_return_type_may_be_defined_after_the_decorated_function(client, key):
    @client.once("charge", key=lambda cents: key)
    def split(cents: Decimal) -> list[Share]:
        return [Share(cents)]

    @dataclass
    class Share:
        cents: int

    assert [split(5), split(5)] == [[Share(5)]] * 2


def test_a_return_type_may_be_imported_lazily(client, key):
    def effect(share: Fraction, cents: Decimal) -> UUID:
        return UUID(int=cents)

    assert [client.once("charge", key, effect, 1, 5) for _ in range(2)] == [UUID(int=5)] * 2


def test_a_return_type_that_exists_only_for_type_checkers_is_rejected(client, key):
    def total() -> Decimal:
        raise AssertionError

    def totals() -> list[Decimal] | None:
        raise AssertionError

    for effect in (total, totals):
        with pytest.raises(TypeError, match=r"cannot be resolved at runtime .*Decimal.* outside TYPE_CHECKING"):
            client.once("charge", key, effect)
