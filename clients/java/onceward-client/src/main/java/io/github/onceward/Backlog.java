package io.github.onceward;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Retries, in the background, the Releases and Completes that got no response. Without them an
 * outage would leave keys unresolved although the client knows their outcome.
 */
final class Backlog {
  private static final int ENTRIES_MAX = 100_000;
  private static final long BYTES_MAX = 32L * 1024 * 1024;
  private static final long AGE_MAX_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** The size of a round while calls succeed, and after a round in which all failed. */
  private static final int DRAINING = 256;

  private static final int PROBING = 8;
  private static final long PAUSE_MAX_MS = 2000;

  private record Entry(Supplier<CompletableFuture<?>> call, int bytes, long addedAt) {}

  private final LockFreeTimer timer;

  /** Guards the fields below. */
  private final PollingLock lock = new PollingLock();

  private final Deque<Entry> waiting = new ArrayDeque<>();

  /** These also count the entries of a running round. */
  private int count;

  private long bytes;
  private boolean isRunning;
  private boolean isStopped;

  /** Completes when the latest background round has ended. */
  private CompletableFuture<?> background = CompletableFuture.completedFuture(null);

  Backlog(LockFreeTimer timer) {
    this.timer = timer;
  }

  /** Whether a later try can succeed. A revoked token may be replaced in its file. */
  static boolean isTransient(Throwable error) {
    return Statuses.isRetryableStatus(error) || Statuses.isUnauthenticated(error);
  }

  /** The call must be safe to repeat. {@code size} is the memory that its result holds. */
  void add(Supplier<CompletableFuture<?>> call, int size) {
    lock.run(() -> enqueue(call, size));
  }

  private void enqueue(Supplier<CompletableFuture<?>> call, int size) {
    if (count >= ENTRIES_MAX || bytes + size > BYTES_MAX) {
      Warnings.once("too many outcomes wait for the sidecar, so some keys may stay unresolved");
      return;
    }
    count++;
    bytes += size;
    // At the front, so that it does not wait behind the entries of a shard that is down.
    waiting.addFirst(new Entry(call, size, System.nanoTime()));
    if (!isRunning) {
      isRunning = true;
      schedule(DRAINING, 0);
    }
  }

  /** Tries the waiting entries immediately, until a whole round fails. */
  CompletableFuture<?> flush() {
    return round(DRAINING)
        .thenComposeAsync(
            hasProgressed -> hasProgressed ? flush() : CompletableFuture.completedFuture(null),
            Calls.WORKERS);
  }

  /** Stops the background rounds, waits for a running one, and tries what is left. */
  CompletableFuture<?> finish() {
    return lock.get(this::stop).thenComposeAsync(ended -> flush(), Calls.WORKERS);
  }

  private CompletableFuture<?> stop() {
    isStopped = true;
    return background;
  }

  int size() {
    return lock.get(() -> count);
  }

  private void schedule(int size, long pauseMs) {
    Runnable start = () -> runInBackground(size);
    try {
      timer.schedule(() -> Calls.WORKERS.execute(start), pauseMs, TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException closed) {
      // The client has reported what is left.
    }
  }

  private void runInBackground(int size) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    if (lock.get(() -> startUnlessStopped(ended))) {
      round(size)
          .thenAccept(hasProgressed -> lock.run(() -> continueAfter(hasProgressed)))
          .whenComplete((nothing, error) -> ended.complete(null));
    }
  }

  private boolean startUnlessStopped(CompletableFuture<?> round) {
    if (!isStopped) {
      background = round;
    }
    return !isStopped;
  }

  private void continueAfter(boolean hasProgressed) {
    if (count == 0) {
      isRunning = false;
    } else if (hasProgressed) {
      schedule(DRAINING, 0);
    } else {
      schedule(PROBING, ThreadLocalRandom.current().nextLong(PAUSE_MAX_MS / 4, PAUSE_MAX_MS));
    }
  }

  /** Completes with whether any entry has ended. */
  private CompletableFuture<Boolean> round(int size) {
    CompletableFuture<Boolean> hasProgressed = CompletableFuture.completedFuture(false);
    for (Entry entry : lock.get(() -> take(size))) {
      CompletableFuture<Boolean> hasEnded =
          entry.call().get().handle((response, error) -> lock.get(() -> settle(entry, error)));
      hasProgressed = hasProgressed.thenCombine(hasEnded, Boolean::logicalOr);
    }
    return hasProgressed;
  }

  private List<Entry> take(int size) {
    long now = System.nanoTime();
    waiting.removeIf(entry -> now - entry.addedAt() > AGE_MAX_NANOS && expire(entry));
    List<Entry> taken = new ArrayList<>();
    while (taken.size() < size && !waiting.isEmpty()) {
      taken.add(waiting.removeFirst());
    }
    return taken;
  }

  private boolean expire(Entry entry) {
    Warnings.once("the sidecar was unavailable for 10 minutes, so some keys may stay unresolved");
    return remove(entry);
  }

  private boolean settle(Entry entry, Throwable error) {
    if (error != null && isTransient(error)) {
      waiting.addLast(entry);
      return false;
    }
    return remove(entry);
  }

  private boolean remove(Entry entry) {
    count--;
    bytes -= entry.bytes();
    return true;
  }
}
