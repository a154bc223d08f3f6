package io.github.onceward.grpc;

import io.github.onceward.Once;
import io.github.onceward.Result;
import io.grpc.Status;
import java.util.EnumSet;
import java.util.Set;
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
 * @param retryOn the codes that the method returns only if nothing has happened, so that a retry
 *     runs the handler again. They do not apply to another call's error that the handler passes on
 */
public record GuardedMethod<Q>(
    Function<Q, String> key,
    Ambiguous ambiguous,
    BiConsumer<Once<Result>, Q> options,
    Set<Status.Code> retryOn) {
  /** Rejects {@code OK} in {@code retryOn} with an {@link IllegalArgumentException}. */
  public GuardedMethod {
    retryOn = Set.copyOf(retryOn);
    if (retryOn.contains(Status.Code.OK)) {
      throw new IllegalArgumentException(
          "retryOn must list error codes, such as RESOURCE_EXHAUSTED, but has OK");
    }
  }

  /** Lists no codes in {@code retryOn}. */
  public GuardedMethod(
      Function<Q, String> key, Ambiguous ambiguous, BiConsumer<Once<Result>, Q> options) {
    this(key, ambiguous, options, Set.of());
  }

  /** Uses {@link Ambiguous#HOLD}, and the whole request as the fingerprint. */
  public GuardedMethod(Function<Q, String> key) {
    this(key, Ambiguous.HOLD, (once, request) -> {});
  }

  /** Returns a copy with these codes as {@link #retryOn()}. */
  public GuardedMethod<Q> retryOn(Status.Code first, Status.Code... others) {
    Set<Status.Code> codes = EnumSet.of(first, others);
    return new GuardedMethod<>(key, ambiguous, options, codes);
  }

  /** What happens after an error that leaves the outcome unknown, such as {@code INTERNAL}. */
  public enum Ambiguous {
    /** Blocks the key until an operator resolves it. The default, and safe for payments. */
    HOLD,
    /**
     * Stores the error and replays it to retries, except {@code UNAUTHENTICATED}, {@code ABORTED},
     * {@code RESOURCE_EXHAUSTED} and another call's error.
     */
    STORE,
    /** Lets a retry run the handler again. */
    RETRY
  }
}
