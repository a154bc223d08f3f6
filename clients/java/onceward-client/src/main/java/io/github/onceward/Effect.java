package io.github.onceward;

/**
 * An action that must happen once, such as a payment.
 *
 * @param <T> the result, which is stored and replayed to retries
 * @param <X> the exception that it may throw
 */
@FunctionalInterface
public interface Effect<T, X extends Exception> {
  /**
   * Runs the effect. If it throws anything but a {@link RetryableException} or a {@link
   * FatalException}, its outcome is unknown.
   */
  T run(Attempt attempt) throws X;
}
