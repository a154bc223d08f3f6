"""Sends the dead letters of one operation back to their partitions. A later run continues where this one ended.

Usage: python kafka.py BROKERS DEAD_LETTER_TOPIC OPERATION
"""

import json
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

brokers, topic, operation = sys.argv[1:]
connection = {"bootstrap.servers": brokers}  # Add your security settings here.
reading = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True}
consumer = Consumer({**connection, **reading, "group.id": f"redrive/{operation}"})
writing = {**connection, "acks": "all", "message.max.bytes": 32 << 20}
# A record may fit its topic only if it is compressed, but some brokers reject compression.
compressing, plain = Producer({**writing, "compression.type": "gzip"}), Producer(writing)
COMPRESSION_REJECTED = (KafkaError.UNSUPPORTED_FOR_MESSAGE_FORMAT, KafkaError.UNSUPPORTED_COMPRESSION_TYPE)


def send(producer: Producer, letter: Message, origin: bytes | str) -> KafkaError | None:
    to = json.loads(origin)
    reports: list[KafkaError | None] = []
    producer.produce(
        to["topic"],
        letter.value(),
        letter.key(),
        partition=to["partition"],
        headers=letter.headers(),
        on_delivery=lambda error, _: reports.append(error),
    )
    producer.flush()
    return reports[0]


def send_back(letter: Message, origin: bytes | str) -> None:
    error = send(compressing, letter, origin)
    if error is not None and error.code() in COMPRESSION_REJECTED:
        error = send(plain, letter, origin)
    if error is not None:
        raise KafkaException(error)
    consumer.commit(message=letter, asynchronous=False)


found = consumer.list_topics(topic, timeout=30).topics[topic]
if found.error is not None:
    sys.exit(f"cannot read {topic}: {found.error.str()}")
# Stop at the current end, or a record that fails again would be sent back again.
ends = {n: consumer.get_watermark_offsets(TopicPartition(topic, n), timeout=30)[1] for n in found.partitions}
consumer.assign([TopicPartition(topic, n) for n in ends])
sent = skipped = 0
while ends:
    if (letter := consumer.poll(1)) is None or (partition := letter.partition()) not in ends:
        continue
    if (error := letter.error()) is not None and error.code() != KafkaError._PARTITION_EOF:
        raise KafkaException(error)
    headers = dict(letter.headers() or [])
    if error is not None or (letter.offset() or 0) >= ends[partition]:
        del ends[partition]
    elif headers.get("onceward-operation") == operation.encode() and (origin := headers.get("onceward-origin")):
        send_back(letter, origin)
        sent += 1
        print(f"sent {headers.get('onceward-key')!r}", file=sys.stderr)
    else:
        skipped += 1
consumer.close()
print(f"sent {sent}, skipped {skipped} of other operations or without an origin")
