"""Values as JSON knows them."""

from __future__ import annotations

import base64
import dataclasses
from collections.abc import Callable, Mapping
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from .models import dump_model, is_model


def plain(value: Any, dump: Callable[[Any], Any] = dump_model) -> Any:
    """The value made of text, numbers, booleans, None, lists and dicts. Raises TypeError where there is no such."""
    if isinstance(value, Enum):
        return plain(value.value)
    if value is None or isinstance(value, (str, bool, int, float)):
        return value
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    if isinstance(value, (datetime, date, time)):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return base64.b64encode(value).decode()
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {member.name: plain(getattr(value, member.name), dump) for member in dataclasses.fields(value)}
    if is_model(type(value)):
        return dump(value)
    if isinstance(value, Mapping):
        return {_name(name): plain(member, dump) for name, member in value.items()}
    if isinstance(value, (list, tuple)):
        return [plain(item, dump) for item in value]
    if isinstance(value, (set, frozenset)):
        return sorted((plain(item, dump) for item in value), key=repr)
    raise TypeError(f"{type(value).__name__} is not JSON serializable: use a dataclass, a pydantic model or a dict")


def _name(name: Any) -> str:
    text = plain(name)
    if isinstance(text, str):
        return text
    if isinstance(text, int) and not isinstance(text, bool):
        return str(text)
    raise TypeError(f"the dict key {name!r} is not JSON serializable: use a string or an integer")
