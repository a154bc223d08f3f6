package io.github.onceward;

/**
 * What the target reports about an effect whose outcome was unknown.
 *
 * @param happened whether the effect happened
 * @param result the effect's result, or null if it did not happen
 * @param <T> the type of the result
 */
public record Fate<T>(boolean happened, T result) {
  /** The effect happened. The result is stored and returned as if the attempt had returned it. */
  public static <T> Fate<T> happened(T result) {
    return new Fate<>(true, result);
  }

  /** The effect did not happen and no longer can, so it runs now. */
  public static <T> Fate<T> notHappened() {
    return new Fate<>(false, null);
  }
}
