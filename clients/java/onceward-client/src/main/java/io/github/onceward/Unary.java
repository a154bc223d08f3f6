package io.github.onceward;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;

/** Makes a blocking call, and retries it for up to {@link Calls#CALL_TIMEOUT}. */
final class Unary {
  private Unary() {}

  /**
   * Returns the response. A call that was rejected with outdated credentials is always retried.
   *
   * @throws StatusRuntimeException the last error
   */
  static <S extends AbstractStub<S>, T> T call(
      S plain, String traceparent, Predicate<Throwable> isRetried, Function<S, T> rpc)
      throws Caller.LeftException {
    S stub =
        SingleCall.traced(plain, traceparent)
            .withDeadlineAfter(Calls.CALL_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
    for (long backoff = Transport.PAUSE_FIRST_NANOS; ; backoff *= 2) {
      try {
        return rpc.apply(stub);
      } catch (StatusRuntimeException e) {
        Duration pause = Statuses.retryDelay(e).plusNanos(backoff);
        long left = stub.getCallOptions().getDeadline().timeRemaining(TimeUnit.NANOSECONDS);
        if (!(isRetried.test(e) || Statuses.isRotated(e)) || left < pause.toNanos()) {
          throw e;
        }
        new Caller().sleep(pause);
      }
    }
  }
}
