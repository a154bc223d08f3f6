"""Consumes Kafka topics with confluent-kafka, so that no record is lost or applied twice."""

from __future__ import annotations

import inspect
import signal
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from time import monotonic
from typing import TYPE_CHECKING, Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, Message, TopicPartition

from ._client import Client
from ._consumer import SHUTDOWN_WAIT, Consumer, ConsumerOptions, ConsumerStopped, DeadLetter, checked_duration, log
from ._kafka.dead_letters import DeadLetterTopic
from ._kafka.partition import Partition, Processing
from ._options import Duration

if TYPE_CHECKING:
    from typing_extensions import Unpack

DeadLetters = str | Callable[[Message, DeadLetter], object]

_POLL_TIMEOUT = 0.05
_POLL_RECORDS_MAX = 500
_DEFAULTS = {"isolation.level": "read_committed", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200}
_FORCED = {"enable.auto.offset.store": False, "enable.auto.commit": True, "enable.partition.eof": False}
"""librdkafka then commits only the offsets that are stored explicitly, in the background and at a rebalance."""
_SKIPPING = (KafkaError._BAD_MSG, KafkaError._BAD_COMPRESSION, KafkaError._NOT_IMPLEMENTED)
"""After these errors librdkafka would continue behind the batch that it could not read."""


def consume(
    client: Client,
    config: Mapping[str, Any],
    topics: Sequence[str],
    apply: Callable[[Message], object],
    *,
    dead_letters: DeadLetters,
    decode: Callable[[bytes], object] | None = None,
    concurrency: int = 16,
    gap_timeout: Duration = 60.0,
    stop: threading.Event | None = None,
    **options: Unpack[ConsumerOptions],
) -> None:
    """Runs `apply(message)` once for each record and commits it, until `stop` is set, or until SIGTERM without one.

    Each partition has a thread and keeps its order; up to `concurrency` run at a time. `dead_letters` is a topic, a
    function of the raw message and a `DeadLetter`, or "stop". `decode`, such as `json.loads`, replaces the message's
    value; a record that it rejects is dead-lettered. So is one that waits `gap_timeout` for an earlier `place`.

    Raises `ConsumerStopped` if the sidecar rejects an option, and `KafkaException` for a fatal error of the consumer.
    """
    if (
        not isinstance(client, Client)
        or inspect.iscoroutinefunction(apply)
        or inspect.iscoroutinefunction(dead_letters)
    ):
        raise TypeError("the Kafka consumer needs a blocking Client and functions that are not async")
    if isinstance(topics, str) or not topics:
        raise ValueError('topics must be a list of names, such as ["orders"]')
    if not callable(dead_letters) and (not isinstance(dead_letters, str) or dead_letters in ("", *topics)):
        raise ValueError('dead_letters must be the name of another topic, a function, or "stop"')
    if not isinstance(concurrency, int) or concurrency < 1:
        raise ValueError(f"concurrency is {concurrency!r}, but must be a positive integer")
    if decode is not None and not callable(decode):
        raise TypeError("decode must be a function, such as json.loads")
    if not config.get("group.id"):
        raise ValueError("set group.id in the configuration")
    processing = Processing(
        consumer=Consumer(client, apply, options),
        group=config["group.id"],
        decode=decode,
        dead_letter=dead_letters if callable(dead_letters) else DeadLetterTopic.of(dead_letters, config),
        gap_timeout=checked_duration("gap_timeout", gap_timeout),
        slots=threading.Semaphore(concurrency),
    )
    loop = _PollLoop(confluent_kafka.Consumer({**_DEFAULTS, **config, **_FORCED}), processing)
    with _stopped_by_sigterm(stop) as event:
        loop.run(list(topics), event)


@contextmanager
def _stopped_by_sigterm(stop: threading.Event | None) -> Iterator[threading.Event]:
    """By default SIGTERM would end the process in the middle of its effects."""
    event = stop or threading.Event()
    is_main = threading.current_thread() is threading.main_thread()
    if stop is not None or not is_main or signal.getsignal(signal.SIGTERM) != signal.SIG_DFL:
        yield event
        return
    signal.signal(signal.SIGTERM, lambda *_: event.set())
    try:
        yield event
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


class _PollLoop:
    """Keeps polling while the partitions' threads run the effects. Only this thread uses the Kafka consumer."""

    def __init__(self, kafka: confluent_kafka.Consumer, processing: Processing) -> None:
        self._kafka, self._processing = kafka, processing
        self._partitions: dict[tuple[str, int], Partition] = {}
        self._paused: set[tuple[str, int]] = set()

    def run(self, topics: list[str], stop: threading.Event) -> None:
        try:
            self._kafka.subscribe(topics, on_revoke=self._on_revoke, on_lost=self._on_lost)
            while not stop.is_set() and not self._processing.failures:
                self._poll()
                for name in self._partitions:
                    self._store(name)
                    self._set_paused(name, self._partitions[name].is_full(name in self._paused))
        finally:
            self._release(list(self._partitions), SHUTDOWN_WAIT)
            self._kafka.close()
        if self._processing.failures:
            raise self._processing.failures[0]

    def _poll(self) -> None:
        """One message at a time: a batch could hold messages from before a rebalance that happened in the same call."""
        for count in range(_POLL_RECORDS_MAX):
            message = self._kafka.poll(0 if count else _POLL_TIMEOUT)
            if message is None:
                return
            if (error := message.error()) is None:
                name = (message.topic() or "", message.partition() or 0)
                if name not in self._partitions:
                    self._partitions[name] = Partition(self._processing)
                self._partitions[name].add(message)
                self._set_paused(name, self._partitions[name].is_full(name in self._paused))
            elif error.fatal():
                raise KafkaException(error)
            elif error.code() in _SKIPPING:
                raise ConsumerStopped(f"cannot read a batch of {message.topic()}: {error.str()}")
            else:
                log.warning("Kafka: %s", error.str())

    def _store(self, name: tuple[str, int]) -> None:
        if (message := self._partitions[name].take_finished()) is not None:
            try:
                self._kafka.store_offsets(message)
            except KafkaException as error:
                log.warning("could not commit %s/%d; redelivered records will be skipped: %s", *name, error)

    def _set_paused(self, name: tuple[str, int], is_paused: bool) -> None:
        if is_paused and name not in self._paused:
            self._kafka.pause([TopicPartition(*name)])
            self._paused.add(name)
        elif not is_paused and name in self._paused:
            self._paused.remove(name)
            with suppress(KafkaException):  # The topic was deleted.
                self._kafka.resume([TopicPartition(*name)])

    def _on_revoke(self, _: object, partitions: list[TopicPartition]) -> None:
        self._release([(partition.topic, partition.partition) for partition in partitions], SHUTDOWN_WAIT)

    def _on_lost(self, _: object, partitions: list[TopicPartition]) -> None:
        self._release([(partition.topic, partition.partition) for partition in partitions], 0)

    def _release(self, names: list[tuple[str, int]], wait: float) -> None:
        """Starts nothing new, waits for running effects, and stores the offsets of what has finished."""
        active = [name for name in names if name in self._partitions]
        for name in active:
            self._partitions[name].stop()
        deadline = monotonic() + wait
        for name in active:
            self._partitions[name].join(max(deadline - monotonic(), 0))
            self._store(name)
            self._set_paused(name, False)  # A pause would outlive a reassignment to this consumer.
            del self._partitions[name]
