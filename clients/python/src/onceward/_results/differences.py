"""Compares a result with the value that its replay would return."""

from __future__ import annotations

import typing
from collections.abc import Iterator, Mapping
from datetime import datetime
from decimal import Decimal
from typing import Any, NamedTuple

from .models import is_model, stored_names
from .plain import plain

_JSON_TYPES = (dict, list, str, int, float, bool, type(None))


class Difference(NamedTuple):
    """A field that does not survive the round trip."""

    path: str
    fails: bool
    """False if only the form differs, such as a Decimal under `Any` that is replayed as a string."""


def difference_of(hint: Any, first: Any, replay: Any) -> Difference | None:
    """The most serious difference, if there is one."""
    return max(_compare(first, replay, "", (hint, "")), key=lambda found: found.fails, default=None)


def _compare(first: Any, replay: Any, path: str, declared: tuple[Any, str]) -> Iterator[Difference]:
    """`declared` is the nearest annotation: a class and the name of its field, or a type and an empty name."""
    kind, prefix = type(first), f"{path}." if path else ""
    if kind in _JSON_TYPES and first == replay:
        return
    if kind is type(replay) and (names := _attributes(first)):
        for name in names:
            yield from _compare(getattr(first, name), getattr(replay, name, None), prefix + name, (kind, name))
    elif isinstance(first, Mapping) and isinstance(replay, Mapping) and first.keys() == replay.keys():
        for key in first:
            yield from _compare(first[key], replay[key], f"{prefix}{key}", declared)
    elif isinstance(first, (list, tuple)) and isinstance(replay, (list, tuple)) and len(first) == len(replay):
        if kind is not type(replay):
            yield Difference(path or "$", _is_closed_union(*declared))
        for index, item in enumerate(first):
            yield from _compare(item, replay[index], f"{path}[{index}]", declared)
    elif first != replay and not (kind is type(replay) and _is_same(first, replay)):
        yield Difference(path or "$", not _only_form_differs(first, replay) or _is_closed_union(*declared))


def _attributes(value: Any) -> list[str]:
    names = [*stored_names(type(value))]
    return [*names, *(getattr(value, "model_extra", None) or ())] if is_model(type(value)) else names


def _is_same(first: Any, replay: Any) -> bool:
    """`==` is false for a Decimal NaN, and for a time in the hour that daylight saving repeats."""
    return isinstance(first, (Decimal, datetime)) and str(first) == str(replay)


def _only_form_differs(first: Any, replay: Any) -> bool:
    if type(first) in _JSON_TYPES and type(first) is not type(replay) and replay is not None:
        return True  # Such as a dict that is returned for a declared model.
    if type(replay) not in (*_JSON_TYPES, set, frozenset) or hasattr(first, "get_secret_value"):
        return False
    if isinstance(replay, (str, list)) and type(first) not in _JSON_TYPES:
        return True  # Pydantic has its own JSON form of times, URLs and sets.
    try:
        return bool(plain(first) == plain(replay))
    except TypeError:
        return False


def _is_closed_union(hint: Any, field: str) -> bool:
    """Whether the annotation offers several types and no `Any`: then another form is another result."""
    if field:
        try:
            hint = typing.get_type_hints(hint).get(field, Any)
        except NameError, TypeError:
            return False
    parts = [hint]
    for part in parts:
        inner = [part.__value__] if hasattr(part, "__value__") else typing.get_args(part)
        parts.extend(arg for arg in inner if arg not in parts)  # A breadth-first walk.
    if any(part in (Any, object, dict, list, tuple) for part in parts):
        return False
    unions = (typing.get_args(part) for part in parts if typing.get_origin(part) is typing.Union)
    return any(sum(member is not type(None) for member in members) > 1 for members in unions)
