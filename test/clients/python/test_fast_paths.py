"""Each shortcut that saves CPU gives the same result as the general code."""

from __future__ import annotations

import asyncio
import gc
import json
import typing
import weakref
from collections.abc import Awaitable

import pydantic
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import onceward
from onceward._results import fingerprint
from onceward._results.types import return_type_of

JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text() | st.just("real"), inner, max_size=3),
    max_leaves=5,
)
REPEATABLE = settings(derandomize=True, database=None, deadline=None)


class Text(str):
    __slots__ = ()


class Number(int):
    pass


class Tags(pydantic.RootModel[set[str]]):
    pass


class Order(pydantic.BaseModel):
    name: str = pydantic.Field(serialization_alias="Name")
    cents: int
    is_gift: bool
    tags: Tags
    card: pydantic.SecretStr


Orders = list[Order]


@REPEATABLE
@given(st.text() | st.integers() | st.booleans(), JSON)
def test_a_primitive_is_corrected_like_its_subclass(value, dumped):
    subclassed = Text(value) if isinstance(value, str) else Number(value)
    assert fingerprint.stable(value, dumped, pytest.fail) == fingerprint.stable(subclassed, dumped, pytest.fail)


@REPEATABLE
@given(JSON)
def test_the_shared_encoder_writes_what_dumps_does(value):
    assert fingerprint._to_json(value) == json.dumps(value, ensure_ascii=False)


def test_a_model_keeps_its_released_fingerprint():
    order = Order(name='é"\n', cents=2**70, is_gift=True, tags={"c", "a", "b"}, card="4242")
    released = (
        '{"Name":"é\\"\\n","card":"0315b4020af3eccab7706679580ac87a710d82970733b8719e70af9b57e7b9e6",'
        '"cents":1180591620717411303424,"is_gift":true,"tags":["a","b","c"]}'
    ).encode()
    assert [fingerprint.fingerprints_of(order)[0] for _ in range(2)] == [released] * 2


@pytest.mark.parametrize("annotation", ["Order", "Orders", "int", "None", "Order | None"])
def test_a_return_type_is_that_of_get_type_hints(annotation):
    def effect():
        pass

    effect.__annotations__["return"] = annotation
    expected = typing.get_type_hints(effect)["return"]
    assert return_type_of(effect) == expected


def test_an_awaitable_return_type_is_unwrapped():
    def effect() -> Awaitable[Order]:
        pass

    assert return_type_of(effect) is Order


async def test_an_attempt_is_freed_without_the_garbage_collector(aclient, key):
    attempts = []

    async def effect():
        attempts.append(weakref.ref(onceward.attempt()))

    gc.disable()
    try:
        await aclient.once("charge", key, effect)
        for _ in range(3):  # The event loop drops the cancelled renewal and the callbacks of the last call.
            await asyncio.sleep(0)
        assert attempts[0]() is None
    finally:
        gc.enable()
