"""A message as every broker has it, its default key, and the headers of its copies."""

from __future__ import annotations

import contextlib
import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from .._options import LIMITS

KEY_HEADER = "idempotency-key"
REASON_HEADER = "onceward-reason"
ORIGIN_HEADER = "onceward-origin"
RECORD_KEY_HEADER = "onceward-key"
OPERATION_HEADER = "onceward-operation"
OWN_HEADERS = frozenset({REASON_HEADER, ORIGIN_HEADER, RECORD_KEY_HEADER, OPERATION_HEADER})
"""A copy never inherits these."""


@dataclass(frozen=True)
class Delivery[Message]:
    """A message, with the parts that every broker has."""

    message: Message
    body: bytes | None
    headers: Mapping[str, Any]
    operation: str
    """Used unless the options have one."""
    broker_key: str | None
    """Used unless the options or the headers give a key."""
    origin: Mapping[str, Any]
    """Where the producer sent the message."""
    decode: Callable[[], object] = lambda: None
    """Prepares `message` for the application's functions."""

    def default_keys(self) -> tuple[str, str]:
        """The default key, and the different key that release 0.1.0 used, if any. Raises ValueError without a key."""
        if (exact := self.headers.get(KEY_HEADER)) is not None:
            return _key_in(exact), ""
        broker_key = name_of(self.broker_key, "key") if self.broker_key else ""
        for name, value in reversed([*self.headers.items()]):
            if name.lower() == KEY_HEADER:
                with contextlib.suppress(ValueError):  # Release 0.1.0 processed such a message with the broker's key.
                    key = _key_in(value)
                    return key, "" if key == broker_key else broker_key
        if not broker_key:
            raise ValueError(f"the message has no id: set one or the header {KEY_HEADER}, or pass key=…")
        return broker_key, ""

    def copy_headers(self, reason: str, default_key: str = "") -> dict[str, str]:
        """The headers that every copy gains."""
        with contextlib.suppress(ValueError):
            default_key = default_key or self.default_keys()[0]
        if (own := self.headers.get(KEY_HEADER)) is not None and own not in (default_key, default_key.encode()):
            default_key = ""  # A binary or long header already gives that key, and any group's `key` may read it.
        origin = json.dumps(self.origin, separators=(",", ":"))
        return ({KEY_HEADER: default_key} if default_key else {}) | {REASON_HEADER: reason, ORIGIN_HEADER: origin}


def first_origin(headers: Mapping[str, Any], current: dict[str, Any], source: str) -> dict[str, Any]:
    """The origin that a copy names, or else `current`. `source` is the field with the topic or queue.

    An origin in another topic or queue belongs to another message, whose headers the producer has forwarded.
    """
    if isinstance(text := headers.get(ORIGIN_HEADER), (str, bytes, bytearray)):
        with contextlib.suppress(ValueError, RecursionError):
            origin = json.loads(text)
            is_valid = isinstance(origin, dict) and all(type(origin.get(n)) is type(v) for n, v in current.items())
            if is_valid and origin[source] == current[source]:
                return {name: origin[name] for name in current}
    return current


def _key_in(header: Any) -> str:
    try:
        return name_of(header, "key")
    except UnicodeDecodeError:
        return name_of(header.hex(), "key")


def name_of(value: Any, kind: str) -> str:
    """A key or stream from a message, as the sidecar accepts it."""
    if isinstance(value, (bytes, bytearray)):
        value = value.decode()
    if isinstance(value, bool) or not isinstance(value, (str, int, UUID)) or value == "":
        raise ValueError(f"the {kind} is {value!r}, but must be a non-empty string, an integer or a UUID")
    return shortened(str.__str__(value) if isinstance(value, str) else str(value), kind)


def shortened(text: str, kind: str) -> str:
    """The text, or its hash if it is over the sidecar's limit for that part of an address."""
    encoded = text.encode()
    return text if len(encoded) <= LIMITS[kind] else f"sha256:{hashlib.sha256(encoded).hexdigest()}"
