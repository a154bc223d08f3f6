"""Makes what a function returned out of the JSON that is kept of it, by the function's return annotation."""

from __future__ import annotations

import base64
import collections.abc
import dataclasses
import functools
import json
import types
import typing
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from .values import Result

Restore = Callable[[Any], Any]
_LISTS = {list: list, set: set, frozenset: frozenset, collections.abc.Sequence: list, collections.abc.Iterable: list}
_DICTS = (dict, collections.abc.Mapping, collections.abc.MutableMapping)
_AWAITED = (collections.abc.Awaitable, collections.abc.Coroutine)


def restorer_of(effect: Callable[..., Any], returns: Any = None) -> Restore:
    """What makes the effect's result of JSON. Raises TypeError where the effect's return type cannot be made of it.

    Without an annotation a result comes back as JSON has it: a dataclass as a dict.
    """
    try:
        return _restorer(returns if returns is not None else _returned(effect))
    except NameError as error:
        raise TypeError(
            f"the return type of {_name(effect)} is not known when it runs ({error}): import it outside of "
            "TYPE_CHECKING and define it at the top of a module, or pass returns=…"
        ) from None


def _returned(effect: Callable[..., Any]) -> Any:
    while isinstance(effect, functools.partial):
        effect = effect.func
    function: Any = effect if hasattr(effect, "__annotations__") else vars(type(effect)).get("__call__", effect)
    hint = getattr(function, "__annotations__", {}).get("return", Any)
    if isinstance(hint, str):
        # Only this annotation is looked at: the others may be there for type checkers alone.
        holder = types.SimpleNamespace(__annotations__={"return": hint})
        names = getattr(getattr(function, "__wrapped__", function), "__globals__", {})
        hint = typing.get_type_hints(holder, names, include_extras=False)["return"]
    return typing.get_args(hint)[-1] if typing.get_origin(hint) in _AWAITED else hint


def _name(effect: Callable[..., Any]) -> str:
    return getattr(effect, "__qualname__", repr(effect))


@functools.lru_cache(maxsize=1024)
def _restorer(hint: Any) -> Restore:
    return _build(hint, {})


def _build(hint: Any, outer: dict[Any, Restore]) -> Restore:
    """The restorer of a type. `outer` has those of the types that it is a part of, which may hold themselves."""
    if hint in outer:
        return outer[hint]
    if hint in (Any, object) or isinstance(hint, typing.TypeVar):
        return _same
    if hint is None or hint is type(None):
        return _none
    if hint is Result:
        return Result
    if isinstance(hint, typing.NewType):
        return _build(hint.__supertype__, outer)
    if hasattr(hint, "__value__"):  # type Receipts = list[Receipt]
        return _build(hint.__value__, outer)
    if origin := typing.get_origin(hint):
        return _of_generic(hint, origin, typing.get_args(hint), outer)
    if isinstance(hint, type):
        return _of_class(hint, outer)
    raise TypeError(f"{hint!r} cannot be made of JSON")


def _of_generic(hint: Any, origin: Any, inner: tuple[Any, ...], outer: dict[Any, Restore]) -> Restore:
    if origin is typing.Literal:
        return _same
    if origin is typing.Annotated:
        return _build(inner[0], outer)
    if origin in (typing.Union, types.UnionType):
        return _first_of(hint, [_build(choice, outer) for choice in inner])
    if origin is tuple:
        if inner[-1] is Ellipsis:
            item = _build(inner[0], outer)
            return lambda value: tuple(item(member) for member in _checked(list, value))
        items = [_build(kind, outer) for kind in inner]
        return lambda value: tuple(item(member) for item, member in zip(items, _checked(list, value), strict=True))
    if origin in _LISTS:
        make, item = _LISTS[origin], _build(inner[0], outer)
        return lambda value: make(item(member) for member in _checked(list, value))
    if origin in _DICTS:
        name, member = _name_restorer(inner[0], outer), _build(inner[1], outer)
        return lambda value: {name(key): member(inside) for key, inside in _checked(dict, value).items()}
    raise TypeError(f"{hint!r} cannot be made of JSON")


def _name_restorer(hint: Any, outer: dict[Any, Restore]) -> Restore:
    return int if hint is int else _build(hint, outer)


def _first_of(hint: Any, choices: list[Restore]) -> Restore:
    def restore(value: Any) -> Any:
        for choice in sorted(choices, key=lambda choice: choice is not _none):
            try:
                return choice(value)
            except (TypeError, ValueError, KeyError, ArithmeticError):
                continue
        raise TypeError(f"{value!r} is no {hint}")

    return restore


def _of_class(kind: type[Any], outer: dict[Any, Restore]) -> Restore:
    if kind in _SIMPLE:
        return _SIMPLE[kind]
    if issubclass(kind, Enum):
        return kind
    if callable(validate := getattr(kind, "model_validate_json", None)):  # pydantic
        return lambda value: validate(json.dumps(value))
    names: list[str] | None = None
    if dataclasses.is_dataclass(kind):
        names = [member.name for member in dataclasses.fields(kind) if member.init]
    elif typing.is_typeddict(kind) or (issubclass(kind, tuple) and hasattr(kind, "_fields")):
        names = list(typing.get_type_hints(kind))
    if names is None:
        raise TypeError(
            f"{kind.__name__} cannot be made of JSON: return a dataclass, a pydantic model, a dict or onceward.Result"
        )
    members: dict[str, Restore] = {}

    def restore(value: Any) -> Any:
        if isinstance(value, list):  # What is kept of a NamedTuple.
            value = dict(zip(members, value, strict=True))
        given = _checked(dict, value)
        return kind(**{name: member(given[name]) for name, member in members.items() if name in given})

    outer[kind] = restore
    hints = typing.get_type_hints(kind)
    members.update({name: _build(hints[name], outer) for name in names})
    return restore


def _same(value: Any) -> Any:
    return value


def _none(value: Any) -> None:
    if value is not None:
        raise TypeError(f"{value!r} is not None")


def _checked(kind: Any, value: Any) -> Any:
    if not isinstance(value, kind) or (isinstance(value, bool) and kind is not bool):
        raise TypeError(f"{value!r} is no {getattr(kind, '__name__', kind)}")
    return value


_SIMPLE: dict[type[Any], Restore] = {
    str: functools.partial(_checked, str),
    bool: functools.partial(_checked, bool),
    int: functools.partial(_checked, int),
    float: lambda value: float(_checked((int, float), value)),
    list: functools.partial(_checked, list),
    dict: functools.partial(_checked, dict),
    tuple: lambda value: tuple(_checked(list, value)),
    set: lambda value: set(_checked(list, value)),
    frozenset: lambda value: frozenset(_checked(list, value)),
    bytes: lambda value: base64.b64decode(_checked(str, value), validate=True),
    Decimal: lambda value: Decimal(_checked(str, value)),
    UUID: lambda value: UUID(_checked(str, value)),
    datetime: lambda value: datetime.fromisoformat(_checked(str, value).replace("Z", "+00:00")),
    date: lambda value: date.fromisoformat(_checked(str, value)),
    time: lambda value: time.fromisoformat(_checked(str, value).replace("Z", "+00:00")),
    timedelta: lambda value: timedelta(seconds=_checked((int, float), value)),
}
