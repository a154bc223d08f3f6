"""Results as they are stored, and as the effect's return type has them."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from .._errors import NotRun, Outcome
from ..v1 import types_pb2
from .plain import plain


@dataclass(frozen=True)
class Result:
    """An effect's result as it is stored. An effect that returns one decides itself what is kept; others keep JSON."""

    body: bytes = b""
    content_type: str = ""
    metadata: Mapping[str, str] = field(default_factory=dict)
    """Anything short that belongs to the result, such as a status code."""


def encode(value: Any) -> types_pb2.Result:
    """Raises TypeError or ValueError where the value is no JSON."""
    if isinstance(value, Result):
        return types_pb2.Result(body=value.body, content_type=value.content_type, metadata=value.metadata)
    body = json.dumps(plain(value), ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode()
    return types_pb2.Result(body=body, content_type="application/json")


def decode(record: types_pb2.Record, restore: Callable[[Any], Any]) -> Any:
    """What the effect returned when it ran. Raises `NotRun` where that was not kept, or is no such value."""
    if record.result_omitted:
        raise NotRun(Outcome.RESULT_GONE)
    if restore is Result:
        return Result(record.result.body, record.result.content_type, dict(record.result.metadata))
    try:
        return restore(json.loads(record.result.body))
    except (TypeError, ValueError, KeyError) as error:
        raise NotRun(Outcome.RESULT_GONE, reason=f"it does not fit the return type: {error!r}") from error
