package io.github.onceward.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Headers;

/** Adds the headers that the dead letters of all adapters have. */
final class DeadLetterHeaders {
  private static final Pattern ORIGIN =
      Pattern.compile("\\{\"topic\":\"([^\"]+)\",\"partition\":\\d+,\"offset\":\\d+}");

  private DeadLetterHeaders() {}

  /** The try may be null, and has no key if the record has no valid one. */
  static void add(ConsumerRecord<?, ?> record, RecordCalls.Try tried, String reason) {
    Headers headers = record.headers();
    String recordKey = tried == null ? null : tried.key();
    String defaultKey = defaultKeyOf(record, recordKey);
    // The producer's header stays in any spelling, because any group's key function may read it.
    if (defaultKey != null && KafkaRecords.valueOf(record, KafkaRecords.KEY_HEADER) == null) {
      set(headers, KafkaRecords.KEY_HEADER, defaultKey);
    }
    set(headers, KafkaRecords.REASON_HEADER, reason);
    if (!hasOwnOrigin(record)) {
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

  /** An origin in another topic is that of another record, whose headers were forwarded. */
  private static boolean hasOwnOrigin(ConsumerRecord<?, ?> record) {
    byte[] header = KafkaRecords.valueOf(record, KafkaRecords.ORIGIN_HEADER);
    Matcher origin = ORIGIN.matcher(header == null ? "" : new String(header, UTF_8));
    return origin.matches() && origin.group(1).equals(record.topic());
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
