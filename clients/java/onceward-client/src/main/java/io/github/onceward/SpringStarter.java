package io.github.onceward;

import java.time.Duration;

/** The client's internals that the Spring Boot starter needs. Applications do not call them. */
public final class SpringStarter {
  private SpringStarter() {}

  /** Turns the default retry window off, but keeps a window that the call or its client has set. */
  public static void withoutDefaultWindow(CallOptions<?> options) {
    if (!options.settings.hasRetryWindow) {
      options.retryWindow(Duration.ZERO);
    }
  }

  /** Sets {@link Attempt#hasPendingCall} if the error is a temporary database failure. */
  public static void reportError(Attempt attempt, Throwable error) {
    if (DatabaseFailures.isTemporary(error)) {
      attempt.transactionFailed();
    }
  }
}
