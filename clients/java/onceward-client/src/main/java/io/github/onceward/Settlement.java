package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.CompleteRequest;
import com.onceward.v1.Record;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.concurrent.ExecutionException;

/** Completes an attempt whose fate nobody knows by what the target says of it. */
final class Settlement {
  /**
   * How long the next attempt has to wait after an effect that has not happened: 0 would leave it
   * to the sidecar.
   */
  private static final Duration RUNS_AFTER = Duration.ofMillis(1);

  private final Calls calls;
  private final Settings settings;
  private final String traceparent;

  Settlement(Calls calls, Settings settings, String traceparent) {
    this.calls = calls;
    this.settings = settings;
    this.traceparent = traceparent;
  }

  /**
   * Returns once it is settled, by this call or another one: what the record then says holds.
   *
   * @throws OncewardNotRunException if the target does not know, or the sidecar does not answer
   */
  void settle(BeginRequest asked, Record unresolved, Type type) {
    com.onceward.v1.Attempt.Builder crashed = com.onceward.v1.Attempt.newBuilder();
    crashed
        .setNumber(unresolved.getAttempts())
        .setFencingToken(unresolved.getFencingToken())
        .setMaybeExecuted(true);
    if (unresolved.hasCheckpoint()) {
      crashed.setCheckpoint(unresolved.getCheckpoint());
    }
    Attempt attempt =
        new Attempt(calls, asked.getAddress(), crashed.build(), traceparent, settings);
    CompleteRequest.Builder request = CompleteRequest.newBuilder();
    try {
      Fate<?> fate = settings.question.ask(attempt);
      if (fate.happened()) {
        request
            .setKind(CompleteRequest.Kind.SUCCEEDED)
            .setResult(Results.encode(LazyResults.await(fate.result()), type, settings));
        request.setTombstoneRetentionMs(settings.tombstoneMs).setLookedUp(true);
      } else {
        request
            .setKind(CompleteRequest.Kind.RETRYABLE)
            .setError("the target reported that the effect did not happen");
        request.setRetryAfterMs(RUNS_AFTER.toMillis());
      }
    } catch (Exception e) {
      String detail = Begin.withListing(asked, OncewardException.reasonOf(e));
      String reason = RetryWindow.explain(asked, unresolved, detail);
      throw new OncewardNotRunException(Outcome.UNRESOLVED, Duration.ZERO, reason, e);
    }
    try {
      new Completion(calls, traceparent)
          .store(
              request
                  .setAddress(asked.getAddress())
                  .setFencingToken(unresolved.getFencingToken())
                  .build());
      new Caller().sleep(RUNS_AFTER.multipliedBy(2));
    } catch (ExecutionException e) {
      throw Begin.notRun(e.getCause());
    } catch (Caller.LeftException e) {
      // The next Begin says so.
    }
  }
}
