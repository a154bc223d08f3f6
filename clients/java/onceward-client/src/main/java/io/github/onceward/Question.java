package io.github.onceward;

/**
 * Checks whether an effect happened, after an attempt crashed or failed with an unknown outcome.
 * Without it, an operator must resolve the record.
 *
 * @param <T> the type of the effect's result
 */
@FunctionalInterface
public interface Question<T> {
  /**
   * Queries the target, usually by {@link Attempt#downstreamKey}. Throw if the outcome is still
   * unknown; the call then fails with {@link Outcome#UNRESOLVED}.
   *
   * <p>A request of the crashed attempt may still be in flight. Return {@link Fate#notHappened}
   * only if the target would reject or deduplicate that request, for example by its idempotency
   * key. The effect must contain only that request, because the rest of it never runs after {@link
   * Fate#happened}.
   */
  Fate<T> ask(Attempt attempt) throws Exception;
}
