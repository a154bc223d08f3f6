package io.github.onceward;

import com.onceward.v1.RecordAddress;
import io.grpc.Context;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Tracks the transactions and inner calls of one attempt, so that the outcome of one of them is not
 * taken for the outcome of the whole effect.
 */
final class Parts {
  private static final String FOREIGN =
      "this effect ended with a RetryableException or FatalException from another attempt's inTx or"
          + " from its cancelled context, which is wrong if it had already done something. Use this"
          + " effect's own attempt, and do not pass such an exception to cancel or"
          + " completeExceptionally";
  private static final String UNFINISHED =
      "this effect ended while its inTx or an inner call was running, and no retry will finish or"
          + " undo that part. Wait for every part first, for example with CompletableFuture.allOf";
  private static final String LOSES_CLASS =
      "after a retry, inTx throws a plain FatalException with this one's message, without its class"
          + " and fields. If a refund or a response depends on it, catch FatalException and test the"
          + " message";

  /** The inner calls that have not succeeded but still can. */
  final Set<RecordAddress> pendingCalls = ConcurrentHashMap.newKeySet();

  private final Settings settings;
  private final AtomicInteger running = new AtomicInteger();

  /** What this attempt has stored as failed, by row id. */
  private final Map<String, FatalException> failures = new ConcurrentHashMap<>();

  /** The cancellable context of the effect. */
  private volatile Context context = Context.ROOT;

  Parts(Settings settings) {
    this.settings = settings;
  }

  void effectStarted(Context running) {
    context = running;
  }

  void partStarted() {
    running.incrementAndGet();
  }

  void partEnded() {
    running.decrementAndGet();
  }

  void failureStored(String id, FatalException failed) {
    failures.put(id, failed);
    if (settings.isRepeatable() && failed.getClass() != FatalException.class) {
      warn("fatal class", LOSES_CLASS);
    }
  }

  /**
   * The exception for a failed row. A retry loop in the attempt that stored it gets the original.
   */
  FatalException failureOf(String id, String message) {
    FatalException original = failures.get(id);
    return original == null ? new FatalException(message) : original;
  }

  /**
   * Warns of an outcome that may describe only one part. {@code thrown} is null after a success.
   */
  void effectEnded(Throwable thrown) {
    EndingException mark = EndingException.of(thrown);
    if (running.get() > 0 && (thrown == null || mark instanceof FatalException)) {
      warn("unfinished part", UNFINISHED);
    }
    if (mark != null
        && !settings.isRepeatable()
        && (mark.isOfRollback || mark == context.cancellationCause())) {
      warn("foreign mark", FOREIGN); // The inTx of a holding effect marks nothing itself.
    }
  }

  private void warn(String kind, String message) {
    Warnings.once(settings.address.getOperation(), kind, message);
  }
}
