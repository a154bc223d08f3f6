package io.github.onceward;

/**
 * Wraps a checked exception from {@code inTx}, or the exception of a nested call. That exception
 * applies only to the inner effect.
 */
public final class EffectException extends OncewardException {
  private static final long serialVersionUID = 1;

  EffectException(Throwable cause) {
    super(reasonOf(cause), cause);
  }
}
