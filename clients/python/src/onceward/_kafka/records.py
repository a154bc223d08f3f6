"""Reads the parts of a Kafka record."""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from typing import Any

from confluent_kafka import Message

from .._queues.delivery import Delivery, first_origin


def delivery_of(group: str, decode: Callable[[bytes], Any] | None, message: Message) -> Delivery[Message]:
    """Its `decode` replaces the message's value. The caller restores the value from `body`."""
    raw, headers = message.value(), dict(headers_of(message))

    def decode_value() -> None:
        if decode is not None and raw is not None:
            message.set_value(decode(raw))

    position = {"topic": message.topic(), "partition": message.partition(), "offset": message.offset()}
    origin = first_origin(headers, position, "topic")
    return Delivery(message, raw, headers, f"{group}/{message.topic()}", _id_of(message, headers), origin, decode_value)


def headers_of(message: Message) -> list[tuple[str, Any]]:
    """The headers in order. A name may repeat."""
    headers = message.headers() or []
    return list(headers.items() if isinstance(headers, dict) else headers)


def _id_of(message: Message, headers: dict[str, Any]) -> str | None:
    """The CloudEvents source and ID, or else the position. Its timestamp keeps a re-created topic's records apart."""
    source, event = headers.get("ce_source"), headers.get("ce_id")
    if source is None or event is None:
        return f"{message.topic()}/{message.partition()}/{message.offset()}/{message.timestamp()[1]}"
    with contextlib.suppress(UnicodeDecodeError):
        if source and event:
            return f"{source.decode()} {event.decode()}"
    return None
