package io.github.onceward;

import java.lang.reflect.Type;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A call that runs an effect once for its operation and key, and returns its result. Later calls
 * get the same result without running the effect.
 *
 * @param <T> the type of the result
 */
public final class Once<T> extends CallOptions<Once<T>> {
  private final Calls calls;
  private final Type type;

  Once(Calls calls, Settings settings, Type type) {
    super(settings);
    this.calls = calls;
    this.type = type;
  }

  /**
   * Sets the function that checks with the target whether the effect happened, when an earlier
   * attempt's outcome is unknown. By default, an operator must resolve such a record.
   */
  public Once<T> ask(Question<T> question) {
    settings.question = question;
    return this;
  }

  /**
   * Runs the effect on this thread, or waits for another caller's attempt.
   *
   * <p>If the effect throws anything but a {@link RetryableException} or a {@link FatalException},
   * its outcome is unknown. Its result is stored even if the caller has been cancelled meanwhile.
   *
   * <p>In a Spring transaction the result is stored after the commit. If the effect returns a
   * future, its value is stored when it completes.
   *
   * @throws X if the effect throws it
   * @throws OncewardNotRunException if the effect did not run and there is no result to replay
   * @throws OncewardNotStoredException if the effect ran, but storing its result failed or was not
   *     confirmed
   */
  @SuppressWarnings("unchecked")
  public <X extends Exception> T run(Effect<T, X> effect) throws X {
    if (LazyResults.isFutureType(type)) {
      return (T) runFuture(effect, LazyResults.valueTypeOf(type));
    }
    Results.check(type, settings);
    Run run = new Run(calls, settings, type);
    Run.Ended ended = run.run(effect);
    return (T)
        (ended.record() == null
            ? ended.value()
            : run.replay(() -> Results.decode(ended.record(), type, settings.json)));
  }

  /**
   * As {@link #run} for an effect that finishes asynchronously. Begin blocks this thread, and its
   * errors are thrown. The returned future completes once the outcome is recorded.
   */
  @SuppressWarnings("unchecked")
  public <X extends Exception> CompletableFuture<T> runAsync(
      Effect<? extends CompletionStage<T>, X> effect) throws X {
    return (CompletableFuture<T>) runFuture(effect, type);
  }

  private <X extends Exception> CompletableFuture<?> runFuture(Effect<?, X> effect, Type valueType)
      throws X {
    Results.check(valueType, settings);
    settings.returnsFuture = true;
    Run run = new Run(calls, settings, valueType);
    Run.Ended ended = run.run(effect);
    Object value =
        ended.record() == null
            ? ended.value()
            : run.replay(() -> Results.decodeFuture(ended.record(), valueType, settings.json));
    return LazyResults.isFuture(value)
        ? LazyResults.toCompletable(value)
        : CompletableFuture.completedFuture(value);
  }

  /**
   * Reads the stored result without running anything or comparing fingerprints. Empty if the effect
   * has not succeeded, or returned null.
   *
   * @throws OncewardNotRunException if the sidecar is unavailable or the result is gone
   */
  @SuppressWarnings("unchecked")
  public Optional<T> peek() {
    com.onceward.v1.Record record = new Run(calls, settings, type).get().getRecord();
    if (record.getState() != com.onceward.v1.Record.State.SUCCEEDED) {
      return Optional.empty();
    }
    Object value = Results.decode(record, LazyResults.valueTypeOf(type), settings.json);
    return Optional.ofNullable(
        (T) (LazyResults.isFutureType(type) ? CompletableFuture.completedFuture(value) : value));
  }
}
