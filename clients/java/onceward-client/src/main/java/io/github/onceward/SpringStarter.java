package io.github.onceward;

import java.time.Duration;

/**
 * The client's internals for the Spring Boot starter and the servlet filter, not for applications.
 */
public final class SpringStarter {
  private SpringStarter() {}

  /** Turns the default retry window off, but keeps a window that the call or its client has set. */
  public static void withoutDefaultWindow(CallOptions<?> options) {
    if (!options.settings.hasRetryWindow) {
      options.retryWindow(Duration.ZERO);
    }
  }

  /** Adds a suppressed exception that does not change the outcome. */
  public static void addNote(Throwable thrown, String message, Throwable cause) {
    Suppressed.addNote(thrown, message, cause);
  }

  /** Sets {@link Attempt#hasPendingCall} if the error is a temporary database failure. */
  public static void reportError(Attempt attempt, Throwable error) {
    if (DatabaseFailures.isTemporary(error)) {
      attempt.transactionFailed();
    }
  }
}
