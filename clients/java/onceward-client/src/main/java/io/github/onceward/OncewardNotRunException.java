package io.github.onceward;

import java.time.Duration;
import java.util.Objects;

/**
 * This call did not run the effect, and has no result to replay. An earlier call may have run it.
 */
public final class OncewardNotRunException extends OncewardException {
  private static final long serialVersionUID = 1;

  private final Outcome outcome;
  private final Duration retryAfter;
  volatile boolean leavesOuterUnfinished;

  OncewardNotRunException(Outcome outcome, Duration retryAfter, String reason, Throwable cause) {
    this(messageOf(outcome, cause, retryAfter, reason), outcome, retryAfter, cause);
  }

  OncewardNotRunException(String message, Outcome outcome, Duration retryAfter, Throwable cause) {
    super(message, cause);
    this.outcome = Objects.requireNonNull(outcome);
    this.retryAfter = retryAfter;
  }

  static OncewardNotRunException refused(String reason) {
    return new OncewardNotRunException(Outcome.REFUSED, Duration.ZERO, reason, null);
  }

  private static String messageOf(
      Outcome outcome, Throwable cause, Duration retryAfter, String reason) {
    String again = outcome == Outcome.RESULT_GONE || outcome == Outcome.UNRESOLVED ? " again" : "";
    if (outcome == Outcome.STALE || outcome == Outcome.CONFLICT) {
      // The sidecar does not report the key's record.
      again = " by this call, but an earlier attempt may have run it";
    }
    String message = "the effect was not run" + again + ": " + outcome.explanation(cause);
    if (!retryAfter.isZero()) {
      message += "; retry in " + retryAfter.toMillis() + " ms";
    }
    if (reason != null) {
      message += ": " + reason;
    }
    // The explanations of these outcomes do not mention an earlier attempt.
    return switch (outcome) {
      case MISMATCH, NO_ANSWER, UNKNOWN -> message + " (an earlier call may have run it)";
      default -> message;
    };
  }

  /** Why the effect did not run. */
  public Outcome outcome() {
    return outcome;
  }

  /** When to retry; zero if the delay is unknown or a retry does not help. */
  public Duration retryAfter() {
    return retryAfter;
  }

  /**
   * Whether this is the {@link Outcome#MISMATCH} or {@link Outcome#RESULT_GONE} of an inner call
   * that an earlier attempt of the enclosing effect may have made. That effect is then half done,
   * so its caller must not be asked for a new key.
   */
  public boolean leavesOuterUnfinished() {
    return leavesOuterUnfinished;
  }
}
