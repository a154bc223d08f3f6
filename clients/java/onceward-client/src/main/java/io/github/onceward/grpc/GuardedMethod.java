package io.github.onceward.grpc;

import io.github.onceward.Once;
import io.github.onceward.Result;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * Configures the guard for one method.
 *
 * @param <Q> the request type
 * @param key extracts the idempotency key from a request
 * @param ambiguous what happens after an error that leaves the outcome unknown
 * @param options sets further options from the request. Set a fingerprint if a field such as a
 *     timestamp changes between retries
 */
public record GuardedMethod<Q>(
    Function<Q, String> key, Ambiguous ambiguous, BiConsumer<Once<Result>, Q> options) {
  /** Uses {@link Ambiguous#HOLD}, and the whole request as the fingerprint. */
  public GuardedMethod(Function<Q, String> key) {
    this(key, Ambiguous.HOLD, (once, request) -> {});
  }

  /** What happens after an error that leaves the outcome unknown, such as {@code INTERNAL}. */
  public enum Ambiguous {
    /** Blocks the key until an operator resolves it. The default, and safe for payments. */
    HOLD,
    /** Stores the error and replays it to retries. */
    STORE,
    /** Lets a retry run the handler again. */
    RETRY
  }
}
