package io.github.onceward.kafka;

import io.github.onceward.ConsumerOptions;
import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.RetryableException;
import io.github.onceward.Verdict;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * Calls the sidecar for the records of one consumer. This is the base of {@link KafkaOnce} and of
 * framework integrations.
 *
 * @param <S> the adapter
 */
public abstract class RecordCalls<S extends RecordCalls<S>> extends ConsumerOptions<S> {
  /**
   * The result of one try of a record.
   *
   * @param operation the operation of the onceward record
   * @param key the key of the onceward record; null if it is not known yet
   * @param verdict what to do with the Kafka record
   */
  public record Try(String operation, String key, Verdict verdict) {}

  private final UnknownOutcomes unknownOutcomes = new UnknownOutcomes();

  protected RecordCalls(Onceward client) {
    super(client);
  }

  /**
   * Tries a record once.
   *
   * @param record null if the framework does not supply it
   * @param previous the previous try of this record, or null
   * @param setUp sets the fingerprint and the ordering. Its exceptions propagate
   */
  protected final Try tryOnce(
      ConsumerRecord<?, ?> record,
      String operation,
      String key,
      Try previous,
      Consumer<Handling> setUp,
      Handling.MessageEffect effect) {
    String traceparent = record == null ? null : KafkaRecords.traceparentOf(record);
    Consumer<Handling> traced =
        traceparent == null ? setUp : setUp.andThen(call -> call.traceparent(() -> traceparent));
    String releasedKey = record == null ? null : KafkaRecords.releasedKeyOf(record, key);
    String id = key;
    if (releasedKey != null && previous != null && previous.key != null) {
      id = isKeyOf(releasedKey, previous.key) ? releasedKey : key;
    } else if (releasedKey != null) {
      Handling released = handle(operation, releasedKey);
      traced.accept(released);
      try {
        id = hasRecord(released) ? releasedKey : key;
      } catch (OncewardNotRunException e) {
        return new Try(null, null, new Verdict(Verdict.Action.LATER, Duration.ofSeconds(1), e));
      }
    }
    Handling call = handle(operation, id);
    traced.accept(call);
    Verdict verdict = previous == null ? null : completeAgain(call, previous.verdict);
    return new Try(
        operationName(operation), keyName(id), verdict == null ? paced(call, effect) : verdict);
  }

  /** Stands for a record that could not be tried, so that its dead letter names the operation. */
  static Try untried(String operation) {
    return new Try(operationName(operation), null, null);
  }

  static boolean isKeyOf(String key, String recordKey) {
    return keyName(key).equals(recordKey);
  }

  private Verdict paced(Handling call, Handling.MessageEffect effect) {
    Duration pause = unknownOutcomes.admit(call);
    if (!pause.isZero()) {
      return new Verdict(
          Verdict.Action.LATER,
          pause,
          new RetryableException("the consumer pauses after consecutive unknown outcomes"));
    }
    AtomicBoolean hasSucceeded = new AtomicBoolean();
    Verdict verdict =
        call.run(attempt -> {
          effect.run(attempt);
          hasSucceeded.set(true);
        });
    boolean isUnknown =
        verdict.action() == Verdict.Action.DEAD && verdict.outcome() == Verdict.Outcome.UNKNOWN;
    unknownOutcomes.ended(call, hasSucceeded.get() && !isUnknown, isUnknown);
    return verdict;
  }
}
