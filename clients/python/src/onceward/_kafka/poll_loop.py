"""Polls Kafka, passes records to their partitions' threads, and commits what has finished."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from contextlib import suppress
from time import monotonic
from typing import Any

import confluent_kafka
from confluent_kafka import OFFSET_BEGINNING, KafkaError, KafkaException, Message, TopicPartition

from .._consumer import SHUTDOWN_WAIT, ConsumerStopped, log
from .partition import Partition, Processing
from .settings import consumer_settings
from .topic_ids import TopicIds

Name = tuple[str, int]

_POLL_TIMEOUT = 0.05
_POLL_RECORDS_MAX = 500
_STORE_INTERVAL = 0.2
_CHECK_INTERVAL = 1.0
"""How long a topic's id is trusted for starting records, in seconds. Storing offsets checks it again, except in the
10 s after a failed check, in which offsets are stored unchecked.
"""
_RECOMMIT_FOR = 120.0
"""How long the offsets of a re-created topic are committed explicitly, in seconds. The new topic accepts a late retry
of a commit for the old one, and librdkafka's auto-commit would never lower that offset.
"""
_SKIPPING = (KafkaError._BAD_MSG, KafkaError._BAD_COMPRESSION, KafkaError._NOT_IMPLEMENTED)
"""After these errors librdkafka would continue behind the batch that it could not read."""


def own_dead_letters(topic: str) -> str:
    """The error message for a subscription that includes the dead-letter topic."""
    return (
        f"topics includes the dead-letter topic {topic}, so each dead letter would run again: "
        "narrow the subscription, or set dead_letters to another topic that it does not match"
    )


class PollLoop:
    """Keeps polling while the partitions' threads run the effects. Only this thread uses the Kafka consumer."""

    def __init__(self, config: Mapping[str, Any], processing: Processing, dead_letter_topic: str | None) -> None:
        self._topic_ids = TopicIds(config)
        self._kafka = confluent_kafka.Consumer(consumer_settings(config))
        self._processing, self._dead_letter_topic = processing, dead_letter_topic
        self._assigned: set[Name] = set()
        self._partitions: dict[Name, Partition] = {}
        self._paused: set[Name] = set()
        self._stored: dict[Name, int] = {}
        self._dropped: set[Name] = set()
        """Partitions with discarded records. Until their next record, librdkafka's position may be past those."""
        self._to_rewind: set[Name] = set()
        self._recommit_until: dict[Name, float] = {}
        self._checked_at = 0.0

    def run(self, topics: list[str], stop: threading.Event) -> None:
        try:
            self._kafka.subscribe(topics, on_assign=self._on_assign, on_revoke=self._on_revoke, on_lost=self._on_lost)
            store_at = 0.0
            while not stop.is_set() and not self._processing.failures:
                self._poll()
                for name, partition in self._partitions.items():
                    self._set_paused(name, partition.is_full(name in self._paused))
                if monotonic() >= store_at:
                    self._store(self._assigned)
                    store_at = monotonic() + _STORE_INTERVAL
                self._check_topics(_CHECK_INTERVAL)
        finally:
            self._release(set(self._assigned), SHUTDOWN_WAIT)
            self._kafka.close()
        if self._processing.failures:
            raise self._processing.failures[0]

    def _poll(self) -> None:
        """One message at a time: a batch could hold messages from before a rebalance that happened in the same call."""
        for count in range(_POLL_RECORDS_MAX):
            message = self._kafka.poll(0 if count else _POLL_TIMEOUT)
            if self._processing.failures:  # Raising also keeps `run` from storing the position after this message.
                raise self._processing.failures[0]
            if message is None:
                return
            if (error := message.error()) is None:
                self._add(message)
            elif error.fatal():
                raise KafkaException(error)
            elif error.code() in _SKIPPING:
                raise ConsumerStopped(f"cannot read a batch of {message.topic()}: {error.str()}")
            else:
                log.warning("Kafka: %s", error.str())

    def _add(self, message: Message) -> None:
        name = (message.topic() or "", message.partition() or 0)
        if name in self._check_topics(_CHECK_INTERVAL):
            return
        if name not in self._partitions:
            self._partitions[name] = Partition(self._processing)
        self._partitions[name].add(message)
        self._set_paused(name, self._partitions[name].is_full(name in self._paused))

    def _check_topics(self, interval: float = 0) -> set[Name]:
        """Restarts the partitions of re-created topics from their beginning, and returns them."""
        if monotonic() - self._checked_at < interval and not self._to_rewind:
            return set()
        recreated = self._topic_ids.recreated({topic for topic, _ in self._assigned})
        self._checked_at = monotonic()
        for topic in recreated:
            log.warning("the topic %s was re-created, so the consumer starts at its beginning", topic)
        self._to_rewind |= {name for name in self._assigned if name[0] in recreated}
        names = set(self._to_rewind)
        self._stop(names, SHUTDOWN_WAIT)
        self._drop(names)
        for name in names:
            self._rewind(name)
        return names

    def _rewind(self, name: Name) -> None:
        """After a failure, the partition's records are dropped until a later check succeeds."""
        self._recommit_until[name] = monotonic() + _RECOMMIT_FOR
        self._store_offset(TopicPartition(*name, 0))
        try:
            self._kafka.seek(TopicPartition(*name, OFFSET_BEGINNING))
            self._to_rewind.remove(name)
        except KafkaException as error:
            self._processing.consumer.warn("could not restart %s/%d, and will retry: %s", *name, error)

    def _store(self, names: set[Name], *, with_positions: bool = True) -> None:
        """Stores the offsets of finished records, unless they belong to a deleted topic."""
        offsets: dict[Name, TopicPartition] = {}
        idle = names - self._dropped - self._partitions.keys()
        for name in names & self._partitions.keys():
            finished, is_idle = self._partitions[name].progress()
            if finished is not None:
                offsets[name] = TopicPartition(*name, (finished.offset() or 0) + 1, "", _epoch_of(finished))
            if is_idle:
                idle.add(name)
        if idle and with_positions:  # The position is also past transaction markers and aborted records.
            for position in self._kafka.position([TopicPartition(*name) for name in idle]):
                name = (position.topic, position.partition)
                if position.offset > (offsets[name].offset if name in offsets else -1):
                    offsets[name] = position
        new = {name for name, offset in offsets.items() if offset.offset != self._stored.get(name)}
        for name in new - self._check_topics() if new else ():
            self._store_offset(offsets[name])
        for name in names & self._stored.keys() & self._recommit_until.keys():
            if monotonic() < self._recommit_until[name]:
                self._kafka.commit(offsets=[TopicPartition(*name, self._stored[name])])

    def _store_offset(self, offset: TopicPartition) -> None:
        name = (offset.topic, offset.partition)
        self._stored[name] = offset.offset
        try:
            self._kafka.store_offsets(offsets=[offset])
        except KafkaException as error:
            log.warning("could not commit %s/%d; redelivered records will be skipped: %s", *name, error)

    def _set_paused(self, name: Name, is_paused: bool) -> None:
        if is_paused and name not in self._paused:
            self._kafka.pause([TopicPartition(*name)])
            self._paused.add(name)
        elif not is_paused and name in self._paused:
            self._paused.remove(name)
            with suppress(KafkaException):  # The topic was deleted.
                self._kafka.resume([TopicPartition(*name)])

    def _on_assign(self, _: object, partitions: list[TopicPartition]) -> None:
        self._assigned |= _names_of(partitions)
        self._checked_at = 0.0
        if topic := next((p.topic for p in partitions if p.topic == self._dead_letter_topic), None):
            self._processing.failures.append(ConsumerStopped(own_dead_letters(topic)))

    def _on_revoke(self, _: object, partitions: list[TopicPartition]) -> None:
        self._release(_names_of(partitions), SHUTDOWN_WAIT)

    def _on_lost(self, _: object, partitions: list[TopicPartition]) -> None:
        self._release(_names_of(partitions), 0)

    def _release(self, names: set[Name], wait: float) -> None:
        """Starts nothing new, waits for running effects, and stores the offsets of what has finished."""
        self._stop(names, wait)
        self._store(names, with_positions=False)
        self._drop(names)
        self._assigned -= names
        self._to_rewind -= names

    def _stop(self, names: set[Name], wait: float) -> None:
        partitions = [self._partitions[name] for name in names & self._partitions.keys()]
        for partition in partitions:
            partition.stop()
        deadline = monotonic() + wait
        for partition in partitions:
            partition.join(max(deadline - monotonic(), 0))

    def _drop(self, names: set[Name]) -> None:
        self._dropped |= names
        for name in names:
            self._set_paused(name, False)  # A pause would outlive a reassignment to this consumer.
            self._partitions.pop(name, None)
            self._stored.pop(name, None)


def _names_of(partitions: list[TopicPartition]) -> set[Name]:
    return {(partition.topic, partition.partition) for partition in partitions}


def _epoch_of(message: Message) -> int:
    epoch = message.leader_epoch()
    return -1 if epoch is None else epoch
