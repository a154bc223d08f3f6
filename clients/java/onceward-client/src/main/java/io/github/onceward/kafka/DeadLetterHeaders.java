package io.github.onceward.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Headers;

/** Adds the headers that the dead letters of all adapters have. */
final class DeadLetterHeaders {
  private DeadLetterHeaders() {}

  /** The try is null if the record has no valid key. */
  static void add(ConsumerRecord<?, ?> record, RecordCalls.Try tried, String reason) {
    Headers headers = record.headers();
    String recordKey = tried == null ? null : tried.key();
    String defaultKey = defaultKeyOf(record, recordKey);
    if (defaultKey != null) {
      // Another spelling stays, because a key function may read it. This one takes precedence.
      set(headers, KafkaRecords.KEY_HEADER, defaultKey);
    }
    set(headers, KafkaRecords.REASON_HEADER, reason);
    if (headers.lastHeader(KafkaRecords.ORIGIN_HEADER) == null) {
      // A topic's name has no character that JSON escapes.
      String origin = "{\"topic\":\"%s\",\"partition\":%s,\"offset\":%s}";
      set(
          headers,
          KafkaRecords.ORIGIN_HEADER,
          origin.formatted(record.topic(), record.partition(), record.offset()));
    }
    set(headers, KafkaRecords.RECORD_KEY_HEADER, recordKey);
    set(headers, KafkaRecords.OPERATION_HEADER, tried == null ? null : tried.operation());
  }

  /** The key by which every group on the topic knows the original, unless it has a key function. */
  private static String defaultKeyOf(ConsumerRecord<?, ?> record, String recordKey) {
    try {
      String key = KafkaRecords.keyOf(record);
      String released = KafkaRecords.releasedKeyOf(record, key);
      return released != null && RecordCalls.isKeyOf(released, recordKey) ? released : key;
    } catch (IllegalArgumentException e) {
      return null; // The invalid header stays as it is.
    }
  }

  private static void set(Headers headers, String name, String value) {
    headers.remove(name);
    if (value != null) {
      headers.add(name, value.getBytes(UTF_8));
    }
  }
}
