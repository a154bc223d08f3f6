package io.github.onceward;

import com.google.protobuf.Timestamp;
import com.onceward.v1.BeginRequest;
import com.onceward.v1.Record;
import java.util.concurrent.TimeUnit;

/** Checks a record's age against {@link CallOptions#retryWindow}. */
final class RetryWindow {
  /** The default of a repeatable call. Providers such as Stripe remember a key for 24 hours. */
  static final long REPEATABLE_MS = TimeUnit.HOURS.toMillis(23);

  private RetryWindow() {}

  /** The call's retry window, or else the sidecar's default. */
  private static long windowMs(BeginRequest request) {
    return request.getRetryWindowMs() > 0 ? request.getRetryWindowMs() : TimeUnit.DAYS.toMillis(89);
  }

  /**
   * Whether the record's last change came after the window. Both timestamps are from the store's
   * clock.
   */
  private static boolean hasPassed(BeginRequest request, Record record) {
    long ageMs = millisecondsOf(record.getUpdatedAt()) - millisecondsOf(record.getCreatedAt());
    return ageMs > windowMs(request);
  }

  /** Adds the window to a reason, which may be null, if the record was dead-lettered after it. */
  static String explain(BeginRequest request, Record record, String reason) {
    if (record.getState() != Record.State.DEAD_LETTERED || !hasPassed(request, record)) {
      return reason;
    }
    String passed =
        "the retry window of "
            + windowMs(request)
            + " ms has passed (raise retryWindow only if a later retry cannot repeat the effect)";
    return reason == null ? passed : passed + ": " + reason;
  }

  private static long millisecondsOf(Timestamp time) {
    return time.getSeconds() * 1000 + time.getNanos() / 1_000_000;
  }
}
