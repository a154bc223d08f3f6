package io.github.onceward;

import java.time.Duration;

/**
 * What to do with a message, and why.
 *
 * @param action what to do
 * @param delay the delay before a redelivery; zero unless the action is {@link Action#LATER}
 * @param error the reason, or null if the effect succeeded. With {@link Action#ACK}, it is set if
 *     the effect failed permanently, was stale, or its result was not stored.
 */
public record Verdict(Action action, Duration delay, Exception error) {
  /** What to do with a message. */
  public enum Action {
    /**
     * Acknowledge the message: its effect succeeded now or earlier, failed permanently, or is
     * stale.
     */
    ACK,
    /** Redeliver the message after the delay. */
    LATER,
    /** Dead-letter the message, because a redelivery would not help. */
    DEAD
  }

  /**
   * What happened to the effect. Except for the first three, the constants mean what those of
   * {@link io.github.onceward.Outcome} do. Later versions may add more.
   */
  public enum Outcome {
    /** The effect has succeeded, now or earlier. */
    DONE,
    /** The effect threw a {@link RetryableException}. */
    RETRYABLE,
    /** The effect threw another exception, or the sidecar returned an unrecognized outcome. */
    UNKNOWN,
    FAILED,
    IN_PROGRESS,
    BACKING_OFF,
    MISMATCH,
    UNRESOLVED,
    STALE,
    GAP,
    CONFLICT,
    REFUSED,
    NO_ANSWER,
    FENCED,
    NOT_FOUND,
    DIFFERS
  }

  /** What happened to the effect, derived from the error. */
  public Outcome outcome() {
    if (error instanceof OncewardNotRunException notRun) {
      return outcomeOf(notRun.outcome());
    }
    if (error instanceof OncewardNotStoredException notStored) {
      return outcomeOf(notStored.outcome());
    }
    if (error instanceof EndingException) {
      return error instanceof FatalException ? Outcome.FAILED : Outcome.RETRYABLE;
    }
    return error == null ? Outcome.DONE : Outcome.UNKNOWN;
  }

  private static Outcome outcomeOf(io.github.onceward.Outcome outcome) {
    return outcome == io.github.onceward.Outcome.RESULT_GONE
        ? Outcome.DONE
        : Outcome.valueOf(outcome.name());
  }

  /** The error's message, or an empty string if the effect succeeded. */
  public String reason() {
    return error == null ? "" : OncewardException.reasonOf(error);
  }
}
