"""Copies dead letters to a topic."""

from __future__ import annotations

import re
import threading
from collections.abc import Callable, Mapping
from typing import Any

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from .._consumer import STOP, ConsumerStopped, DeadLetter, is_replaced
from .records import headers_of
from .settings import connection_settings

# The topic's size limit decides, and it applies after compression, as it did to the original.
_DEFAULTS = {"message.timeout.ms": 10_000, "message.max.bytes": 32 << 20, "compression.type": "gzip", "linger.ms": 0}
_UNCOMPRESSED = {"compression.type": "none", "compression.codec": "none"}
"""The application may have set either name."""
_COMPRESSION_REJECTED = (KafkaError.UNSUPPORTED_FOR_MESSAGE_FORMAT, KafkaError.UNSUPPORTED_COMPRESSION_TYPE)
"""How a broker such as Event Hubs Standard rejects a compressed batch."""


class DeadLetterTopic:
    """Connects at the first dead letter, with the connection and security settings of the consumer."""

    def __init__(self, topic: str, config: Mapping[str, Any]) -> None:
        if not re.fullmatch(r"[\w.-]{1,249}", topic, re.ASCII):
            raise ValueError(f"dead_letters is not a valid topic name: {topic!r}")
        self._topic, self._config = topic, {**_DEFAULTS, **connection_settings(config), "acks": "all"}
        self._lock = threading.Lock()
        self._is_compressing = True
        self._producers: dict[bool, Producer] = {}
        """By whether they compress."""

    @classmethod
    def of(cls, destination: str, config: Mapping[str, Any]) -> Callable[[Message, DeadLetter], object]:
        """The function for a topic's name, or for "stop"."""
        return _stop if destination == STOP else cls(destination, config).copy

    def copy(self, message: Message, letter: DeadLetter) -> None:
        """Returns once all in-sync replicas have the copy."""
        headers: list[Any] = [header for header in headers_of(message) if not is_replaced(header[0], letter)]
        headers += letter.headers.items()
        error = self._send(message, headers, is_compressed=self._is_compressing)
        if error is not None and error.code() in _COMPRESSION_REJECTED:
            self._is_compressing = False
            error = self._send(message, headers, is_compressed=False)
        if error is not None:
            raise KafkaException(error)

    def _send(self, message: Message, headers: list[Any], *, is_compressed: bool) -> KafkaError | None:
        with self._lock:
            if is_compressed not in self._producers:
                self._producers[is_compressed] = Producer(self._config | ({} if is_compressed else _UNCOMPRESSED))
            producer = self._producers[is_compressed]
        reports: list[KafkaError | None] = []
        producer.produce(
            self._topic,
            message.value(),
            message.key(),
            headers=headers,
            on_delivery=lambda error, _: reports.append(error),
        )
        while not reports:
            producer.poll(0.1)
        return reports[0]


def _stop(message: Message, letter: DeadLetter) -> None:
    position = f"{message.topic()}/{message.partition()}/{message.offset()}"
    raise ConsumerStopped(f"cannot process record {position}: {letter.reason}")
