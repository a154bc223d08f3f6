package io.github.onceward;

import com.google.protobuf.Timestamp;
import com.onceward.v1.BeginRequest;
import com.onceward.v1.Record;

/** Checks a record's age against {@link CallOptions#retryWindow}. */
final class RetryWindow {
  private RetryWindow() {}

  /**
   * Whether the record's last change came after the window. Both timestamps are from the store's
   * clock.
   */
  private static boolean hasPassed(BeginRequest request, Record record) {
    long ageMs = millisecondsOf(record.getUpdatedAt()) - millisecondsOf(record.getCreatedAt());
    return request.getRetryWindowMs() > 0 && ageMs > request.getRetryWindowMs();
  }

  /** Adds the window to a reason, which may be null, if the record was dead-lettered after it. */
  static String explain(BeginRequest request, Record record, String reason) {
    if (record.getState() != Record.State.DEAD_LETTERED || !hasPassed(request, record)) {
      return reason;
    }
    String passed = "the retry window of " + request.getRetryWindowMs() + " ms has passed";
    return reason == null ? passed : passed + ": " + reason;
  }

  private static long millisecondsOf(Timestamp time) {
    return time.getSeconds() * 1000 + time.getNanos() / 1_000_000;
  }
}
