package io.github.onceward.kafka;

import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Verdict;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * Decides what to do with one record after each try, and dead-letters it. This is the part that
 * {@link KafkaOnce} shares with framework integrations.
 *
 * <p>The methods return how long to wait before the next try, or zero if the record may be
 * committed. They throw {@link ConsumerStoppedException} if the consumer must stop.
 */
public final class Delivery {
  /** How long a record waits for an earlier sequence number by default. */
  public static final Duration GAP_TIMEOUT = Duration.ofMinutes(1);

  static final System.Logger LOGGER = System.getLogger("io.github.onceward.kafka");

  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final long BACKOFF_SECONDS_MAX = 60;
  private static final Duration WARNING_INTERVAL = Duration.ofMinutes(20);
  private static final int REASON_LENGTH_MAX = 1000;
  private static final int CAUSES_MAX = 10;

  /**
   * The retries of a decoding error that may be due to the record or to a service. With pauses that
   * double from 1 s, they take 63 s.
   */
  private static final int UNCLEAR_RETRIES_MAX = 6;

  private final String position;
  private final Supplier<ConsumerRecord<byte[], byte[]>> original;
  private final DeadLetters deadLetters;
  private final Duration gapTimeout;
  private long backoffSeconds = 1;
  private int unclearRetries;

  /** The {@link System#nanoTime} of the first GAP; null before it. */
  private Long gapSince;

  private String warnedOutcome;
  private long warnedAt;

  /** The sidecar does not store an exception with an unknown outcome, so it is kept here. */
  private Exception lastError;

  private RecordCalls.Try lastTry;

  /**
   * @param position names the record in the log
   * @param original supplies the raw record, with headers that may be modified
   */
  public Delivery(
      String position,
      Supplier<ConsumerRecord<byte[], byte[]>> original,
      DeadLetters deadLetters,
      Duration gapTimeout) {
    this.position = position;
    this.original = original;
    this.deadLetters = deadLetters;
    this.gapTimeout = gapTimeout;
  }

  private static boolean isDone(Verdict verdict) {
    return verdict.action() == Verdict.Action.ACK
        && verdict.outcome() != Verdict.Outcome.FAILED
        && verdict.outcome() != Verdict.Outcome.REFUSED;
  }

  /** The last try that this delivery has acted on; null before the first. */
  RecordCalls.Try lastTry() {
    return lastTry;
  }

  /** Acts on the verdict of a try with this idempotency key. */
  public Duration after(String key, Verdict verdict) {
    return after(new RecordCalls.Try(null, key, verdict));
  }

  /** Acts on the verdict of a try. */
  public Duration after(RecordCalls.Try tried) {
    lastTry = tried;
    Verdict verdict = tried.verdict();
    if (isDone(verdict)) {
      if (verdict.error() != null && verdict.outcome() != Verdict.Outcome.STALE) {
        warn(verdict.reason());
      }
      return Duration.ZERO;
    }
    Verdict.Outcome outcome = verdict.outcome();
    if (outcome == Verdict.Outcome.REFUSED) {
      throw new ConsumerStoppedException(verdict.reason(), verdict.error());
    }
    boolean hasThrown =
        outcome == Verdict.Outcome.UNKNOWN && !(verdict.error() instanceof OncewardNotRunException);
    if (hasThrown) {
      lastError = verdict.error();
    }
    String reason = outcome + ": " + describe(verdict.error());
    if (verdict.action() != Verdict.Action.LATER || hasGapTimedOut(outcome)) {
      boolean hasCause = outcome == Verdict.Outcome.UNRESOLVED && lastError != null;
      return deadLetter(tried, hasCause ? reason + "; last error: " + describe(lastError) : reason);
    }
    if (hasThrown) {
      return retry(reason, nextBackoff());
    }
    // These two are polled, because the attempt that they wait for may finish at any moment.
    boolean isWaiting = outcome == Verdict.Outcome.IN_PROGRESS || outcome == Verdict.Outcome.GAP;
    // The pause is capped, because an operator may end a long backoff early.
    long delayMs = Math.min(verdict.delay().toMillis(), BACKOFF_SECONDS_MAX * 1000);
    Duration delay = isWaiting ? PAUSE : Duration.ofMillis(delayMs);
    return outcome == Verdict.Outcome.BACKING_OFF && warnedOutcome != null
        ? delay
        : retry(reason, delay);
  }

  /**
   * Dead-letters a record that cannot be decoded or has no valid key. A failure of a service, such
   * as an unavailable schema registry, is retried instead. An error that could be either is retried
   * for about a minute first.
   */
  public Duration afterBadRecord(Exception error) {
    return afterBadRecord(error, null);
  }

  /** As {@link #afterBadRecord(Exception)}, and puts the operation in the dead letter. */
  public Duration afterBadRecord(Exception error, String operation) {
    List<Throwable> causes = causesOf(error).toList();
    if (causes.stream().anyMatch(DecodingErrors::isOutage)) {
      unclearRetries = 0;
      return afterError(error);
    }
    if (!DecodingErrors.blamesData(causes) && unclearRetries < UNCLEAR_RETRIES_MAX) {
      return retry("ERROR: " + describe(error), Duration.ofSeconds(1L << unclearRetries++));
    }
    RecordCalls.Try tried = operation == null ? null : RecordCalls.untried(operation);
    return deadLetter(tried, "BAD_MESSAGE: " + describe(error));
  }

  /** Retries after an error that the record did not cause. */
  public Duration afterError(Exception error) {
    return retry("ERROR: " + describe(error), nextBackoff());
  }

  private boolean hasGapTimedOut(Verdict.Outcome outcome) {
    if (outcome != Verdict.Outcome.GAP) {
      return false;
    }
    gapSince = Objects.requireNonNullElseGet(gapSince, System::nanoTime);
    return Duration.ofNanos(System.nanoTime() - gapSince).compareTo(gapTimeout) >= 0;
  }

  private Duration nextBackoff() {
    Duration delay = Duration.ofSeconds(backoffSeconds);
    backoffSeconds = Math.min(2 * backoffSeconds, BACKOFF_SECONDS_MAX);
    return delay;
  }

  private Duration deadLetter(RecordCalls.Try tried, String fullReason) {
    String reason = fullReason.substring(0, Math.min(fullReason.length(), REASON_LENGTH_MAX));
    try {
      ConsumerRecord<byte[], byte[]> record = original.get();
      DeadLetterHeaders.add(record, tried, reason);
      deadLetters.accept(record, reason);
    } catch (ConsumerStoppedException e) {
      throw e;
    } catch (Exception e) {
      return retry("NOT_DEAD_LETTERED: " + describe(e) + "; " + reason, nextBackoff());
    }
    warn("dead-lettered: " + reason);
    return Duration.ZERO;
  }

  private Duration retry(String reason, Duration delay) {
    String outcome = reason.substring(0, reason.indexOf(':'));
    if (!outcome.equals(warnedOutcome)
        || System.nanoTime() - warnedAt > WARNING_INTERVAL.toNanos()) {
      warnedOutcome = outcome;
      warnedAt = System.nanoTime();
      warn("blocks its partition and will be retried: " + reason);
    }
    return delay;
  }

  private void warn(String message) {
    LOGGER.log(System.Logger.Level.WARNING, "record " + position + ": " + message);
  }

  private static Stream<Throwable> causesOf(Throwable error) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX);
  }

  /** The error's message, and its root cause if that adds anything. */
  private static String describe(Throwable error) {
    String message = Objects.toString(error.getMessage(), error.toString());
    Throwable root = causesOf(error).reduce(error, (outer, inner) -> inner);
    boolean isIncluded = message.contains(Objects.toString(root.getMessage(), root.toString()));
    return isIncluded ? message : message + ": " + root;
  }
}
