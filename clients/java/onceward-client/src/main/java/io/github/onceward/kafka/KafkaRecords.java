package io.github.onceward.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;

/** Reads the idempotency key, the fingerprint and the trace context of a record. */
public final class KafkaRecords {
  /** The header with a producer's ID for the record. Every dead letter has it. */
  public static final String KEY_HEADER = "idempotency-key";

  /** The header that says why a record was dead-lettered. */
  public static final String REASON_HEADER = "onceward-reason";

  /** Larger bodies are hashed here, so that no record exceeds the sidecar's message limit. */
  private static final int FINGERPRINT_BYTES_MAX = 1024 * 1024;

  private static final Pattern TRACEPARENT =
      Pattern.compile("00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}");

  private KafkaRecords() {}

  /**
   * The {@code idempotency-key} header, or else the CloudEvents source and ID, or else the record's
   * position. The timestamp in the position keeps the records of a re-created topic apart.
   *
   * @throws IllegalArgumentException if a header that is used is empty or not UTF-8
   */
  public static String keyOf(ConsumerRecord<?, ?> record) {
    String key = textOf(record, KEY_HEADER);
    if (key != null) {
      return key;
    }
    String id = textOf(record, "ce_id");
    String source = id == null ? null : textOf(record, "ce_source");
    return source == null ? positionOf(record) + "/" + record.timestamp() : source + " " + id;
  }

  /** The record's W3C trace context; null if it has no valid one. */
  public static String traceparentOf(ConsumerRecord<?, ?> record) {
    Header header = record.headers().lastHeader("traceparent");
    String text = header == null || header.value() == null ? "" : new String(header.value(), UTF_8);
    return TRACEPARENT.matcher(text).matches() ? text : null;
  }

  static String positionOf(ConsumerRecord<?, ?> record) {
    return record.topic() + "/" + record.partition() + "/" + record.offset();
  }

  static byte[] fingerprintOf(byte[] body) {
    if (body == null || body.length <= FINGERPRINT_BYTES_MAX) {
      return body;
    }
    try {
      return MessageDigest.getInstance("SHA-256").digest(body);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String textOf(ConsumerRecord<?, ?> record, String name) {
    Header header = record.headers().lastHeader(name);
    if (header == null || header.value() == null) {
      return null;
    }
    if (header.value().length == 0) {
      throw new IllegalArgumentException("the header " + name + " is empty");
    }
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(header.value())).toString();
    } catch (CharacterCodingException e) {
      throw new IllegalArgumentException("the header " + name + " is not UTF-8", e);
    }
  }

  /**
   * Returns a key or stream name that the application computed.
   *
   * @throws IllegalArgumentException if it is null, empty or not valid Unicode
   */
  public static String requireName(String what, String name) {
    if (name == null || name.isEmpty()) {
      throw new IllegalArgumentException("the record has no " + what);
    }
    if (!UTF_8.newEncoder().canEncode(name)) {
      throw new IllegalArgumentException("the record's " + what + " has an unpaired surrogate");
    }
    return name;
  }
}
