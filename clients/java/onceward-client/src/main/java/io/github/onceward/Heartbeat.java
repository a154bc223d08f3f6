package io.github.onceward;

import com.onceward.v1.RecordAddress;
import com.onceward.v1.RenewRequest;
import com.onceward.v1.RenewResponse;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** Renews the lease of an attempt while its effect runs. */
final class Heartbeat {
  /**
   * When to renew, as divisors of the lease. After a try without an answer the next one comes
   * sooner.
   */
  static final int SHARE = 3;

  static final int SHARE_AFTER_FAILURE = 20;

  /** The shortest lease. It is sent with an error's type, so that the attempt is not extended. */
  static final long ENDING_LEASE_MS = 100;

  /** Bounds each of the two waits of {@link #endLease}, and that for saving an error's type. */
  static final Duration END_TIMEOUT = Duration.ofSeconds(2);

  private final Calls calls;
  private final SessionRequest renewal;
  private final Runnable lost;
  private volatile boolean isStopped;
  private volatile Future<?> next;
  private volatile long leaseMs;
  private volatile CompletableFuture<?> inFlight;

  Heartbeat(Calls calls, RecordAddress address, long token, long leaseMs, Runnable lost) {
    this.calls = calls;
    this.leaseMs = leaseMs;
    this.lost = lost;
    renewal =
        SessionRequest.newBuilder()
            .setRenew(RenewRequest.newBuilder().setAddress(address).setFencingToken(token))
            .build();
  }

  void start() {
    renewAfter(leaseMs / SHARE);
  }

  void stop() {
    isStopped = true;
    if (next != null) {
      next.cancel(false); // Effects are short, leases long: they would pile up.
    }
  }

  /** Lets the next attempt start immediately. Call it after {@link #stop}. */
  void endLease() {
    RenewRequest.Builder end = renewal.getRenew().toBuilder().setEndLease(true);
    try {
      if (inFlight != null) {
        // A renewal that arrived later would revive the lease.
        Caller.awaitAnyway(
            inFlight.copy().orTimeout(END_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
      }
      Caller.awaitAnyway(
          calls.transport.ask(
              SessionRequest.newBuilder().setRenew(end).build(), "", END_TIMEOUT, END_TIMEOUT));
    } catch (ExecutionException e) {
      // The lease lapses at its usual time.
    }
  }

  private void renewAfter(long milliseconds) {
    if (!isStopped) {
      try {
        next = calls.timer.schedule(this::renew, Math.max(milliseconds, 1), TimeUnit.MILLISECONDS);
      } catch (RejectedExecutionException closed) {
        // The client is closed, and the lease lapses.
      }
    }
  }

  private void renew() {
    CompletableFuture<Void> finished = new CompletableFuture<>();
    inFlight = finished; // Set before isStopped is read, so that endLease cannot miss a renewal.
    if (isStopped) {
      finished.complete(null);
      return;
    }
    Duration timeout = Duration.ofMillis(Math.max(leaseMs / SHARE, 1));
    calls
        .transport
        .ask(renewal, "", timeout, timeout)
        .whenComplete(this::renewed)
        .whenComplete((response, error) -> finished.complete(null));
  }

  private void renewed(SessionResponse response, Throwable error) {
    if (error != null) {
      // No answer is no loss: the lease may lapse, the token goes on guarding, and Complete still
      // counts.
      renewAfter(leaseMs / SHARE_AFTER_FAILURE);
    } else if (response.getRenew().getOutcome() == RenewResponse.Outcome.RENEWED) {
      leaseMs = Math.max(response.getRenew().getLeaseMs(), 1);
      renewAfter(leaseMs / SHARE);
    } else if (!isStopped) {
      lost.run();
    }
  }
}
