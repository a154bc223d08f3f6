package io.github.onceward.spring;

import io.github.onceward.ConsumerOptions;
import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.Verdict;
import io.github.onceward.kafka.ConsumerStoppedException;
import io.github.onceward.kafka.KafkaRecords;
import java.util.Arrays;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.expression.spel.SpelEvaluationException;
import org.springframework.expression.spel.SpelMessage;
import org.springframework.kafka.support.KafkaUtils;

/** Runs a Kafka listener's method for one record, and tells its error handler what remains. */
final class ListenerCalls extends ConsumerOptions<ListenerCalls> {
  /** Errors of an expression that no record can cause. */
  private static final Set<SpelMessage> MISSPELT =
      Set.of(SpelMessage.PROPERTY_OR_FIELD_NOT_READABLE, SpelMessage.METHOD_NOT_FOUND);

  /** The record must not be committed yet. It has a verdict, or else the record is invalid. */
  static final class UnfinishedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    final String key;
    final transient Verdict verdict;

    UnfinishedException(String key, Verdict verdict, Exception cause) {
      super(cause.getMessage(), cause, false, false);
      this.key = key;
      this.verdict = verdict;
    }
  }

  private final String operation;

  ListenerCalls(Onceward client, Once once) {
    super(client);
    operation = once.operation();
    if (once.inTx() || once.repeatable()) {
      repeatable();
    }
  }

  /** The suppliers evaluate the annotation's expressions, and are null where it has none. */
  void run(
      Object[] arguments,
      Supplier<String> key,
      Supplier<Object> fingerprint,
      Handling.MessageEffect effect) {
    ConsumerRecord<?, ?> record =
        (ConsumerRecord<?, ?>)
            Arrays.stream(arguments)
                .filter(ConsumerRecord.class::isInstance)
                .findFirst()
                .orElseThrow();
    String name = operation.isEmpty() ? groupId() + "/" + record.topic() : operation;
    String id;
    Handling call;
    try {
      id =
          KafkaRecords.requireName(
              "idempotency key", key == null ? KafkaRecords.keyOf(record) : key.get());
      call = handle(name, id);
      Object value = fingerprint == null ? null : fingerprint.get();
      if (value != null) {
        call.fingerprint(value);
      }
    } catch (RuntimeException e) {
      if (e instanceof OnceMethod.InvalidAnnotationException
          || e instanceof SpelEvaluationException spel
              && MISSPELT.contains(spel.getMessageCode())) {
        throw new ConsumerStoppedException("@Once has an invalid expression: " + e.getMessage(), e);
      }
      throw new UnfinishedException(null, null, e);
    }
    String traceparent = KafkaRecords.traceparentOf(record);
    if (traceparent != null) {
      call.traceparent(() -> traceparent);
    }
    Verdict verdict = call.run(effect);
    if (verdict.error() != null && verdict.outcome() != Verdict.Outcome.DONE) {
      throw new UnfinishedException(id, verdict, verdict.error());
    }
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
