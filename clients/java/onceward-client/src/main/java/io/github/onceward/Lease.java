package io.github.onceward;

import com.onceward.v1.AcquireRequest;
import com.onceward.v1.AcquireResponse;
import com.onceward.v1.LeaseServiceRenewRequest;
import com.onceward.v1.LeaseServiceRenewResponse;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** An exclusive lease that this process holds. It is renewed until it is closed. */
public final class Lease implements AutoCloseable {
  private final Calls calls;
  private final LeaseCalls leases;
  private final AcquireRequest acquire;
  private final AcquireResponse acquired;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile boolean isClosed;

  /** When the lease ends unless it is renewed, by {@link System#nanoTime}. */
  private volatile long until;

  private volatile long validityNanos;

  Lease(
      Calls calls,
      LeaseCalls leases,
      AcquireRequest acquire,
      AcquireResponse acquired,
      long sentAt) {
    this.calls = calls;
    this.leases = leases;
    this.acquire = acquire;
    this.acquired = acquired;
    extend(sentAt, acquired.getValidityMs());
    calls.held.add(this);
    lost.thenRun(() -> calls.held.remove(this));
    renewAfter(Math.min(validityNanos, until - System.nanoTime()) / Heartbeat.SHARE);
  }

  /**
   * Returns the fencing token, an unsigned number that increases with every holder of the resource.
   * Write it to the resource before you read, and make each later write conditional on it.
   */
  public long token() {
    return acquired.getFencingToken();
  }

  /** Whether another caller may now hold the resource. If so, stop using it. */
  public boolean isLost() {
    return lost.isDone() || System.nanoTime() - until >= 0;
  }

  /**
   * Runs an action when the lease is lost, such as {@code Thread.currentThread()::interrupt}. It
   * must not block.
   */
  public void whenLost(Runnable action) {
    lost.thenRunAsync(action, lost.isDone() ? Runnable::run : Calls.WORKERS);
  }

  /** Releases the lease. */
  @Override
  public void close() {
    if (isClosed) {
      return;
    }
    isClosed = true;
    calls.held.remove(this);
    try {
      Caller.awaitAnyway(calls.beforeClose(leases.release(acquire, acquired)));
    } catch (ExecutionException e) {
      // The lease will expire.
    }
  }

  private void extend(long sentAt, long validityMs) {
    validityNanos = TimeUnit.MILLISECONDS.toNanos(validityMs);
    until = sentAt + validityNanos;
  }

  private void renewAfter(long nanos) {
    try {
      calls.timer.schedule(
          this::renew,
          Math.max(Math.min(nanos, until - System.nanoTime()), 0),
          TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException closed) {
      loseAtExpiry();
    }
  }

  /** Takes over from the client's timer, which has ended with the client. */
  void loseAtExpiry() {
    if (isClosed) {
      return;
    }
    long left = until - System.nanoTime();
    if (left <= 0) {
      lost.complete(null);
    } else {
      CompletableFuture.delayedExecutor(left, TimeUnit.NANOSECONDS, Calls.WORKERS)
          .execute(this::loseAtExpiry);
    }
  }

  private void renew() {
    long sentAt = System.nanoTime();
    if (isClosed) {
      return;
    }
    if (sentAt - until >= 0) {
      lost.complete(null);
      return;
    }
    LeaseServiceRenewRequest request =
        LeaseServiceRenewRequest.newBuilder()
            .setNamespace(acquire.getNamespace())
            .setResource(acquire.getResource())
            .setLeaseId(acquired.getLeaseId())
            .setFencingToken(acquired.getFencingToken())
            .setTtlMs(acquire.getTtlMs())
            .build();
    leases
        .renew(request, Duration.ofNanos(until - sentAt))
        .whenComplete((response, error) -> renewed(sentAt, response, error));
  }

  private void renewed(long sentAt, LeaseServiceRenewResponse response, Throwable error) {
    if (error != null) {
      renewAfter(validityNanos / Heartbeat.SHARE_AFTER_FAILURE);
    } else if (response.getOutcome() == LeaseServiceRenewResponse.Outcome.RENEWED) {
      extend(sentAt, response.getValidityMs());
      renewAfter(validityNanos / Heartbeat.SHARE);
    } else if (!isClosed) {
      until = sentAt;
      lost.complete(null);
    }
  }
}
