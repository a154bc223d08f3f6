package io.github.onceward.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Locale;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;

/** Reads the idempotency key, the fingerprint and the trace context of a record. */
public final class KafkaRecords {
  /** The header with a producer's ID for the record. Its name may be in any letter case. */
  public static final String KEY_HEADER = "idempotency-key";

  /** The header with the reason why a record was dead-lettered. */
  public static final String REASON_HEADER = "onceward-reason";

  /** The header with the topic, partition and offset of a dead letter's original, as JSON. */
  public static final String ORIGIN_HEADER = "onceward-origin";

  /** The header with the key of a dead letter's onceward record. */
  public static final String RECORD_KEY_HEADER = "onceward-key";

  /** The header with the operation of a dead letter's onceward record. */
  public static final String OPERATION_HEADER = "onceward-operation";

  /** The fingerprint of a null value, which must differ from that of an empty one. */
  private static final String NULL_FINGERPRINT = "\0onceward:null";

  /** Larger bodies are hashed here, so that no record exceeds the sidecar's message limit. */
  private static final int FINGERPRINT_BYTES_MAX = 1024 * 1024;

  private static final Pattern TRACEPARENT =
      Pattern.compile("00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}");

  private KafkaRecords() {}

  /**
   * The {@code idempotency-key} header, or else the CloudEvents source and ID, or else the record's
   * position. The timestamp in the position keeps the records of a re-created topic apart. An
   * {@code idempotency-key} that is not UTF-8, such as a binary UUID, is used in hex.
   *
   * @throws IllegalArgumentException if a header that is used is empty, or a CloudEvents header is
   *     not UTF-8
   */
  public static String keyOf(ConsumerRecord<?, ?> record) {
    byte[] key = valueOf(record, KEY_HEADER);
    if (key != null && key.length == 0) {
      throw new IllegalArgumentException("the header " + KEY_HEADER + " is empty");
    }
    key = key == null ? otherSpellingOf(record) : key;
    if (key == null) {
      return fallbackKeyOf(record);
    }
    try {
      return decode(key);
    } catch (CharacterCodingException e) {
      return HexFormat.of().formatHex(key);
    }
  }

  /**
   * The key that version 0.1.0 used for this record, or null if it equals {@code key}. That version
   * ignored the header unless its name was in lower case.
   */
  static String releasedKeyOf(ConsumerRecord<?, ?> record, String key) {
    if (valueOf(record, KEY_HEADER) != null
        || otherSpellingOf(record) == null
        || !key.equals(keyOf(record))) {
      return null;
    }
    try {
      String released = fallbackKeyOf(record);
      return released.equals(key) ? null : released;
    } catch (IllegalArgumentException e) {
      return null; // That version did not run the record.
    }
  }

  private static byte[] otherSpellingOf(ConsumerRecord<?, ?> record) {
    byte[] last = null;
    for (Header header : record.headers()) {
      if (header.key().toLowerCase(Locale.ROOT).equals(KEY_HEADER)
          && header.value() != null
          && header.value().length > 0) {
        last = header.value();
      }
    }
    return last;
  }

  /** Whether the key is the record's position, which no other record has. */
  public static boolean isPosition(ConsumerRecord<?, ?> record, String key) {
    return key.equals(positionOf(record) + "/" + record.timestamp());
  }

  /** Whether the record is a dead letter that was sent back. */
  static boolean isRedriven(ConsumerRecord<?, ?> record) {
    return valueOf(record, REASON_HEADER) != null || valueOf(record, ORIGIN_HEADER) != null;
  }

  private static String fallbackKeyOf(ConsumerRecord<?, ?> record) {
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

  /** The default fingerprint of a record with this raw value, which may be null. */
  public static byte[] fingerprintOf(byte[] body) {
    if (body == null) {
      return NULL_FINGERPRINT.getBytes(UTF_8);
    }
    if (body.length <= FINGERPRINT_BYTES_MAX) {
      return body;
    }
    try {
      return MessageDigest.getInstance("SHA-256").digest(body);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  static byte[] valueOf(ConsumerRecord<?, ?> record, String name) {
    Header header = record.headers().lastHeader(name);
    return header == null ? null : header.value();
  }

  private static String decode(byte[] text) throws CharacterCodingException {
    return UTF_8.newDecoder().decode(ByteBuffer.wrap(text)).toString();
  }

  private static String textOf(ConsumerRecord<?, ?> record, String name) {
    byte[] value = valueOf(record, name);
    if (value == null) {
      return null;
    }
    if (value.length == 0) {
      throw new IllegalArgumentException("the header " + name + " is empty");
    }
    try {
      return decode(value);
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
