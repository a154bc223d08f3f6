package io.github.onceward;

import com.onceward.v1.RecordAddress;
import io.grpc.Context;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Tracks the transactions and inner calls of one attempt, so that the outcome of one of them is not
 * taken for the outcome of the whole effect.
 */
final class Parts {
  private static final String UNFINISHED =
      "this effect ended while its inTx or an inner call was running, and no retry will finish or"
          + " undo that part. Wait for every part first, for example with CompletableFuture.allOf";
  private static final String LOSES_CLASS =
      "after a retry, inTx throws a plain FatalException with this one's message, without its class"
          + " and fields. If a refund or a response depends on it, catch FatalException and test the"
          + " message";

  /** Counts the marks that inTx has thrown in this process. */
  private static final AtomicLong TX_MARKS = new AtomicLong();

  /** The inner calls that have not succeeded but still can. */
  final Set<RecordAddress> pendingCalls = ConcurrentHashMap.newKeySet();

  private final Settings settings;
  private final AtomicInteger running = new AtomicInteger();

  /** What this attempt has stored as failed, by row id. */
  private final Map<String, FatalException> failures = new ConcurrentHashMap<>();

  /** The marks that this attempt's inTx has thrown, each with its number in {@link #TX_MARKS}. */
  private final Map<EndingException, Long> txMarks = new ConcurrentHashMap<>();

  private final long earlierTxMarks = TX_MARKS.get();

  /** Each running inTx completes its future with its failure, or with null. */
  private final Set<CompletableFuture<Throwable>> transactions = ConcurrentHashMap.newKeySet();

  /** The cancellable context of the caller. */
  private volatile Context context = Context.ROOT;

  /** The attempt whose effect made this call, or null. */
  private volatile Parts outer;

  Parts(Settings settings) {
    this.settings = settings;
  }

  void effectStarted(Context caller, Attempt enclosing) {
    context = caller;
    outer = enclosing == null ? null : enclosing.parts;
  }

  /** Runs an inTx, and records how it ends. */
  <T> T transact(Supplier<T> inTx) {
    CompletableFuture<Throwable> ended = new CompletableFuture<>();
    transactions.add(ended);
    try {
      return inTx.get();
    } catch (RuntimeException | Error thrown) {
      if (thrown instanceof EndingException mark) {
        txMarks.put(mark, TX_MARKS.incrementAndGet());
      }
      ended.complete(thrown);
      throw thrown;
    } finally {
      transactions.remove(ended);
      ended.complete(null);
    }
  }

  /** Waits for each inTx that the effect has left running. Returns the first failure, or null. */
  Throwable awaitTransactions() {
    try {
      while (!transactions.isEmpty()) {
        for (CompletableFuture<Throwable> ended : List.copyOf(transactions)) {
          if (ended.get() != null) {
            return ended.get();
          }
        }
      }
      return null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return e;
    } catch (ExecutionException e) {
      return e.getCause();
    }
  }

  /**
   * Returns the exception if it is this effect's own RetryableException or FatalException. Returns
   * null if it describes other work, such as another attempt or whatever has cancelled the caller,
   * or if a suppressed exception contradicts it.
   */
  EndingException ownMark(Throwable thrown) {
    return ownMark(thrown, this);
  }

  /** Like {@link #ownMark}, but an inner effect may run this attempt's transaction. */
  boolean decidesTransaction(Throwable thrown) {
    Attempt current = Attempt.current();
    return ownMark(thrown, current != null && encloses(current.parts) ? current.parts : this)
        != null;
  }

  private boolean encloses(Parts inner) {
    return inner != null && (inner == this || encloses(inner.outer));
  }

  /** Also accepts a mark that was created in the attempt of {@code runner}. */
  private EndingException ownMark(Throwable thrown, Parts runner) {
    EndingException mark = EndingException.of(thrown);
    if (mark == null) {
      return null;
    }
    Parts source = mark.rolledBack == null ? mark.origin : mark.rolledBack;
    if (source != null && source != this && source != runner
        || mark == context.cancellationCause()
        || mark == Context.current().cancellationCause()
        || Suppressed.contradicts(mark)) {
      return null;
    }
    for (Parts enclosing = outer; enclosing != null; enclosing = enclosing.outer) {
      // An earlier failure of its inTx does not count, because both effects may use one constant.
      if (enclosing.txMarks.getOrDefault(mark, 0L) > earlierTxMarks) {
        return null;
      }
    }
    return mark;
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
    boolean isUnfinished = running.get() > 0 || !transactions.isEmpty();
    if (isUnfinished && (thrown == null || ownMark(thrown) instanceof FatalException)) {
      warn("unfinished part", UNFINISHED);
    }
  }

  private void warn(String kind, String message) {
    Warnings.once(settings.address.getOperation(), kind, message);
  }
}
