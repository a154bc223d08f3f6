package io.github.onceward;

import java.time.Duration;

/**
 * Thrown by an effect that has not happened, so that it may be tried again. Do not throw it after a
 * time-out of the target: then nobody knows.
 *
 * <p>It speaks for the effect that threw it. An effect around that one may have done something
 * before, and throws one of its own if it may be tried again, too.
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

  /** The pause is how long the next attempt has to wait; zero leaves it to the sidecar. */
  public RetryableException(String message, Throwable cause, Duration pause) {
    super(message, cause);
    this.pause = Settings.capped(pause);
  }

  /** How long the next attempt has to wait; zero where that was not said. */
  public Duration pause() {
    return pause;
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
