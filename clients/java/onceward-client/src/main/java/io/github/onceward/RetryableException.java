package io.github.onceward;

import java.time.Duration;

/**
 * Thrown by an effect that did not happen, so that it can be retried. Do not throw it after a
 * timeout at the target, because the outcome is then unknown.
 *
 * <p>It applies only to the effect that threw it. An outer effect may already have done other work,
 * so it must throw its own if it is also safe to retry.
 */
public non-sealed class RetryableException extends EndingException {
  private static final long serialVersionUID = 1;

  private Duration pause;

  public RetryableException(String message) {
    this(message, null);
  }

  public RetryableException(Throwable cause) {
    this(OncewardException.reasonOf(cause), cause);
  }

  public RetryableException(String message, Throwable cause) {
    this(message, cause, Duration.ZERO);
  }

  /** The pause is the delay before the next attempt. Zero selects the sidecar's backoff. */
  public RetryableException(String message, Throwable cause, Duration pause) {
    super(message, cause);
    this.pause = Settings.capped(pause);
  }

  /** The delay before the next attempt, or zero if the sidecar's backoff applies. */
  public Duration pause() {
    return pause;
  }

  /** Whether the client created it after a rollback, and not the application. */
  public final boolean isOfRollback() {
    return rolledBack != null;
  }

  /** Returns a copy with this pause, or this exception if it already has a pause. */
  public final RetryableException withDefaultPause(Duration fallback) {
    if (!pause.isZero()) {
      return this;
    }
    RetryableException copy = (RetryableException) copy();
    copy.pause = Settings.capped(fallback);
    return copy;
  }
}
