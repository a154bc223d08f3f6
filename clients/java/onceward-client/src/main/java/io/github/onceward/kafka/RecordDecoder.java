package io.github.onceward.kafka;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Deserializer;

/** Deserializes records outside the poll, so that a failure affects only one record. */
record RecordDecoder<K, V>(Deserializer<K> keys, Deserializer<V> values) {
  static final RecordDecoder<byte[], byte[]> RAW =
      new RecordDecoder<>((topic, bytes) -> bytes, (topic, bytes) -> bytes);

  /** Deserializers need not be thread-safe, and some remove headers, so they get a copy. */
  synchronized ConsumerRecord<K, V> decode(ConsumerRecord<byte[], byte[]> raw) {
    Headers headers = new RecordHeaders(raw.headers().toArray());
    return new ConsumerRecord<>(
        raw.topic(),
        raw.partition(),
        raw.offset(),
        raw.timestamp(),
        raw.timestampType(),
        raw.serializedKeySize(),
        raw.serializedValueSize(),
        raw.key() == null ? null : keys.deserialize(raw.topic(), headers, raw.key()),
        raw.value() == null ? null : values.deserialize(raw.topic(), headers, raw.value()),
        headers,
        raw.leaderEpoch());
  }
}
