package io.github.onceward.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.Verdict;
import io.github.onceward.kafka.ConsumerStoppedException;
import io.github.onceward.kafka.KafkaRecords;
import io.github.onceward.kafka.RecordCalls;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.expression.spel.SpelEvaluationException;
import org.springframework.expression.spel.SpelMessage;
import org.springframework.kafka.support.KafkaUtils;

/** Runs a Kafka listener's method for one record, and tells its error handler what remains. */
final class ListenerCalls extends RecordCalls<ListenerCalls> {
  /** Errors of an expression that no record can cause. */
  private static final Set<SpelMessage> MISSPELT =
      Set.of(SpelMessage.PROPERTY_OR_FIELD_NOT_READABLE, SpelMessage.METHOD_NOT_FOUND);

  /** The record must not be committed yet. It was tried, or else the record is invalid. */
  static final class UnfinishedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    final transient Try tried;

    UnfinishedException(Try tried, Exception cause) {
      super(cause.getMessage(), cause, false, false);
      this.tried = tried;
    }
  }

  private final Once once;

  ListenerCalls(Onceward client, Once once) {
    super(client);
    this.once = once;
    OnceMethod.configure(this, once);
  }

  /** The suppliers evaluate the annotation's expressions, and are null where it has none. */
  void run(
      Object[] arguments,
      Supplier<String> key,
      Supplier<Object> fingerprint,
      Handling.MessageEffect effect) {
    // Only a method with a key and an operation can do without the record.
    ConsumerRecord<?, ?> record =
        (ConsumerRecord<?, ?>)
            Arrays.stream(arguments)
                .filter(ConsumerRecord.class::isInstance)
                .findFirst()
                .orElse(null);
    String name = operationOf(once, record == null ? null : record.topic());
    ListenerThread thread = ListenerThread.current();
    Try tried;
    try {
      String id =
          KafkaRecords.requireName(
              "idempotency key", key == null ? KafkaRecords.keyOf(record) : key.get());
      Object value = fingerprint == null ? rawFingerprintOf(record, id, thread) : fingerprint.get();
      Object delivered =
          record == null ? id : List.of(id, record.topic(), record.partition(), record.offset());
      tried =
          tryOnce(
              record,
              name,
              id,
              thread == null ? null : thread.take(delivered),
              call -> Optional.ofNullable(value).ifPresent(call::fingerprint),
              effect);
      if (thread != null && tried.verdict().action() == Verdict.Action.LATER) {
        thread.keep(delivered, tried);
      }
    } catch (RuntimeException e) {
      if (e instanceof OnceMethod.InvalidAnnotationException
          || e instanceof SpelEvaluationException spel
              && MISSPELT.contains(spel.getMessageCode())) {
        throw new ConsumerStoppedException("@Once has an invalid expression: " + e.getMessage(), e);
      }
      throw new UnfinishedException(null, e);
    }
    Verdict verdict = tried.verdict();
    if (verdict.error() != null && verdict.outcome() != Verdict.Outcome.DONE) {
      throw new UnfinishedException(tried, verdict.error());
    }
  }

  /** The default fingerprint; null if the raw value is unavailable, or is not worth a fetch. */
  private static byte[] rawFingerprintOf(
      ConsumerRecord<?, ?> record, String key, ListenerThread thread) {
    if (record == null || thread == null) {
      return null;
    }
    if (record.value() == null && record.serializedValueSize() < 0) {
      return KafkaRecords.fingerprintOf(null);
    }
    Object value = record.value() instanceof String text ? text.getBytes(UTF_8) : record.value();
    if (value instanceof byte[] bytes && bytes.length == record.serializedValueSize()) {
      return KafkaRecords.fingerprintOf(bytes);
    }
    var raw = KafkaRecords.isPosition(record, key) ? null : thread.rawRecords.find(record);
    return raw == null ? null : KafkaRecords.fingerprintOf(raw.value());
  }

  /** Must be called on the listener's thread. */
  static String operationOf(Once once, String topic) {
    return once.operation().isEmpty() ? groupId() + "/" + topic : once.operation();
  }

  private static String groupId() {
    String group = KafkaUtils.getConsumerGroupId();
    if (group == null) {
      throw new ConsumerStoppedException(
          "the listener has no consumer group: set groupId, or operation in @Once", null);
    }
    return group;
  }
}
