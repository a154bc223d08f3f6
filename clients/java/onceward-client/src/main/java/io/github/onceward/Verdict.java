package io.github.onceward;

import java.time.Duration;

/**
 * Says what to do with a message.
 *
 * @param action what to do
 * @param delay when to deliver it again; zero unless the action is {@link Action#LATER}
 * @param error why; null where the effect has happened. It may be set with {@link Action#ACK}, too:
 *     the effect has failed for good, or its result was not stored.
 */
public record Verdict(Action action, Duration delay, Exception error) {
  /** What to do with a message. */
  public enum Action {
    /**
     * The message is done with: the effect has happened, now or before, has failed for good, or is
     * stale.
     */
    ACK,
    /** The message has to be delivered again, after the delay. */
    LATER,
    /** Delivering it again does not help: put it where somebody looks. */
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

  /** Why, in words; empty where the effect has happened. */
  public String reason() {
    return error == null ? "" : OncewardException.reasonOf(error);
  }
}
