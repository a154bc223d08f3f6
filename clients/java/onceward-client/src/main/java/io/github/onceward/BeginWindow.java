package io.github.onceward;

import java.time.Duration;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Limits a client's unanswered Begins. See docs/reference/overload.md.
 *
 * <p>Calls wait in order until the oldest fails or is cancelled. The next ones would then be sent
 * just before their timeout, so the newest go first. The others still wait before they fail, which
 * slows a worker pool down.
 */
final class BeginWindow {
  /** Further calls wait while this many Begins are unanswered. */
  private static final int UNANSWERED_MAX = 1000;

  /** If more calls wait, the oldest fails. */
  private static final int WAITING_MAX = 50_000;

  /** A call fails unsent after this share of its timeout: a Begin that times out may hold a key. */
  private static final double WAIT_SHARE = 4.0 / 5;

  /**
   * When the oldest call fails, the newest go first until this share of its timeout after its wait
   * would have ended.
   */
  private static final double NEWEST_FIRST_SHARE = 1.0 / 5;

  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** The future completes when the wait ends, with true if the call got a slot. */
  record Waiter(long number, long until, Duration timeout, CompletableFuture<Boolean> ended) {}

  private final LongSupplier nanoTime;
  private final PollingLock lock = new PollingLock();
  private final NavigableSet<Waiter> waiting =
      new TreeSet<>(Comparator.comparingLong(Waiter::number));
  private long joined;
  private int unanswered;
  private long newestFirstUntil;
  private volatile boolean isClosed;

  BeginWindow(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    newestFirstUntil = nanoTime.getAsLong();
  }

  /**
   * Takes a slot, which the caller must return with {@link #leave}. A nested call does not wait,
   * because its failure would leave the outcome of the enclosing effect unknown.
   *
   * @return the rest of the timeout
   * @throws OncewardNotRunException if the call is not to be sent
   */
  Duration enter(Caller caller, Duration timeout, boolean isNested) throws Caller.LeftException {
    long since = nanoTime.getAsLong();
    // A call that starts just before its caller's deadline would be cancelled in its effect.
    Waiter waiter = join(caller.timeLeft(timeout), isNested);
    if (waiter == null) {
      return timeout;
    }
    long waitNanos = waiter.until() - since;
    try {
      caller.await(waiter.ended().copy().completeOnTimeout(false, waitNanos, TimeUnit.NANOSECONDS));
    } catch (Caller.LeftException e) {
      lock.run(() -> fail(waiter, 0));
      if (waiter.ended().join()) { // It got a slot at the same moment.
        leave();
      }
      throw e;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
    lock.run(() -> fail(waiter));
    if (waiter.ended().join()) {
      return timeout.minusNanos(Math.min(nanoTime.getAsLong() - since, waitNanos));
    }
    if (isClosed) {
      throw new OncewardNotRunException(
          Outcome.NO_ANSWER, Duration.ZERO, "the client is closed", null);
    }
    String reason =
        "the sidecar or this process is stalled or overloaded, so the call was not sent";
    throw new OncewardNotRunException(Outcome.NO_ANSWER, RETRY_AFTER, reason, null);
  }

  /** Returns null if the call has a slot without waiting. */
  Waiter join(Duration timeout, boolean isNested) {
    lock.lock();
    try {
      if (unanswered < UNANSWERED_MAX || isNested || isClosed) {
        unanswered++;
        return null;
      }
      long until = nanoTime.getAsLong() + (long) (WAIT_SHARE * timeout.toNanos());
      Waiter waiter = new Waiter(joined++, until, timeout, new CompletableFuture<>());
      waiting.add(waiter);
      if (waiting.size() > WAITING_MAX) {
        fail(waiting.first());
      }
      return waiter;
    } finally {
      lock.unlock();
    }
  }

  void leave() {
    lock.run(() -> {
      unanswered--;
      while (unanswered < UNANSWERED_MAX && !waiting.isEmpty()) {
        long now = nanoTime.getAsLong();
        Waiter next = now - newestFirstUntil < 0 ? waiting.last() : waiting.first();
        if (now - next.until() < 0) {
          unanswered++;
          end(next, true);
        } else { // Its timer is late.
          fail(next);
        }
      }
    });
  }

  /** Fails the waiting calls. Later calls do not wait. */
  void close() {
    lock.run(() -> {
      isClosed = true;
      while (!waiting.isEmpty()) {
        end(waiting.first(), false);
      }
    });
  }

  /** Like {@link #end}, it requires the lock, and does nothing if the wait has already ended. */
  private void fail(Waiter waiter) {
    fail(waiter, Math.max(0, waiter.until() - nanoTime.getAsLong()));
  }

  private void fail(Waiter waiter, long waitLeftNanos) {
    if (!waiting.isEmpty() && waiting.first() == waiter) {
      long nanos = waitLeftNanos + (long) (NEWEST_FIRST_SHARE * waiter.timeout().toNanos());
      newestFirstUntil = nanoTime.getAsLong() + nanos;
    }
    end(waiter, false);
  }

  private void end(Waiter waiter, boolean hasSlot) {
    waiting.remove(waiter);
    waiter.ended().complete(hasSlot);
  }
}
