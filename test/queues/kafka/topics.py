"""A topic on the real Kafka at KAFKA_BROKERS, and consumers of it on threads."""

import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from support import until

import onceward.kafka

BROKERS = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}
admin = AdminClient(BROKERS)


def create(name):
    def is_created():
        with contextlib.suppress(KafkaException):  # A deleted topic of the same name disappears in the background.
            return admin.create_topics([NewTopic(name, 1)])[name].result() is None

    until(is_created)
    until(lambda: name in admin.list_topics(timeout=60).topics)


def keyed(value, key=None, name="idempotency-key"):
    return value, {name: key or value}


class Topic:
    """Has one partition, and a topic for its dead letters. The default group has the topic's name."""

    def __init__(self, client, name=None):
        self.client, self.name = client, name or f"py-{uuid4().hex}"
        self.dead = f"{self.name}.dead"
        self.applied = []
        create(self.name)
        create(self.dead)

    def send(self, *records, transactional=False, at=0):
        """A record is a value, or a value and its headers. `at` is their timestamp in ms, by default now."""
        producer = Producer(BROKERS | ({"transactional.id": self.name} if transactional else {}))
        if transactional:
            producer.init_transactions(60)
            producer.begin_transaction()
        for record in records:
            value, headers = record if isinstance(record, tuple) else (record, None)
            producer.produce(self.name, value, headers=headers, timestamp=at)
        if transactional:
            producer.commit_transaction(60)
        assert producer.flush(60) == 0

    def config(self, group=None):
        return BROKERS | {"group.id": group or self.name, "fetch.wait.max.ms": 50}

    def record(self, message):
        self.applied.append(message.value() and message.value().decode())

    @contextlib.contextmanager
    def running(self, consume, *args, group=None, config=None, topics=None, **options):
        stop, config = threading.Event(), self.config(group) | (config or {})
        options = {"dead_letters": self.dead, "stop": stop} | options
        with ThreadPoolExecutor(1) as pool:
            result = pool.submit(consume, self.client, config, topics or [self.name], *args, **options)
            try:
                yield result
            finally:
                stop.set()
                result.result()

    def consuming(self, apply=None, **options):
        return self.running(onceward.kafka.consume, apply or self.record, **options)

    def drained(self, group=None):
        """Waits until the group has committed the end of the topic."""
        with contextlib.closing(Consumer(self.config(group))) as consumer:
            partition = TopicPartition(self.name, 0)
            until(lambda: consumer.committed([partition], 60)[0].offset == _end_of(consumer, partition))

    def end(self):
        with contextlib.closing(Consumer(self.config())) as consumer:
            return _end_of(consumer, TopicPartition(self.name, 0))

    def dead_letters(self):
        """The value and headers of each dead letter so far."""
        with contextlib.closing(Consumer(self.config("reader") | {"enable.auto.commit": False})) as consumer:
            consumer.assign([partition := TopicPartition(self.dead, 0, 0)])
            letters = [consumer.poll(60) for _ in range(_end_of(consumer, partition))]
        return [(letter.value(), {name: value.decode() for name, value in letter.headers()}) for letter in letters]

    def reasons(self):
        return [(value, headers["onceward-reason"].partition(":")[0]) for value, headers in self.dead_letters()]


def _end_of(consumer, partition):
    return consumer.get_watermark_offsets(partition, 60)[1]
