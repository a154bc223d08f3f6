package io.github.onceward;

import com.onceward.v1.AcquireRequest;
import com.onceward.v1.AcquireResponse;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;

/** A request for an exclusive lease on a resource. */
public final class LeaseRequest {
  private static final Duration TTL = Duration.ofSeconds(30);

  /** The longest wait of one Acquire call. A longer wait takes several calls. */
  private static final long WAIT_MAX_MS = 10_000;

  private final Calls calls;
  private final LeaseCalls leases;
  private final Settings settings;

  LeaseRequest(Calls calls, LeaseCalls leases, Settings settings) {
    this.calls = calls;
    this.leases = leases;
    this.settings = settings;
    ttl(TTL);
  }

  /** Sets the team, service or tenant that the resource belongs to. The default is the client's. */
  public LeaseRequest namespace(String name) {
    settings.address.setNamespace(settings.checked("namespace", name, Settings.NAMESPACE_MAX));
    return this;
  }

  /**
   * Sets how long the lease lasts without a renewal. The default is 30 s. The lease is renewed
   * until it is closed.
   */
  public LeaseRequest ttl(Duration duration) {
    settings.begin.setLeaseMs(settings.milliseconds("ttl", duration));
    return this;
  }

  /**
   * Sets how long to wait while another caller holds the resource. The default is the client's
   * wait, normally 10 s. Zero means no wait.
   */
  public LeaseRequest waitAtMost(Duration duration) {
    settings.wait = Settings.capped(duration);
    return this;
  }

  /**
   * Acquires the lease. Close the lease to release it.
   *
   * @throws OncewardNotRunException if another caller holds the resource for longer than {@link
   *     #waitAtMost}
   */
  public Lease acquire() {
    com.onceward.v1.BeginRequest begin = settings.request();
    AcquireRequest.Builder request = AcquireRequest.newBuilder();
    request
        .setNamespace(begin.getAddress().getNamespace())
        .setResource(begin.getAddress().getKey());
    request
        .setTtlMs(begin.getLeaseMs())
        .setOwner(begin.getOwner())
        .setAttemptId(begin.getAttemptId());
    try {
      return acquire(request, new Caller());
    } catch (Caller.LeftException e) {
      calls.beforeClose(leases.giveUp(request.setWaitMs(0).build()));
      throw new OncewardNotRunException(
          Outcome.NO_ANSWER, Duration.ZERO, e.getMessage(), e.getCause());
    }
  }

  private Lease acquire(AcquireRequest.Builder request, Caller caller) throws Caller.LeftException {
    long until = System.nanoTime() + settings.wait.toNanos();
    long retryDeadline = until + Calls.CALL_TIMEOUT.toNanos();
    boolean mustConfirm = false;
    while (true) {
      long leftMs =
          mustConfirm ? 0 : Math.max(Duration.ofNanos(until - System.nanoTime()).toMillis(), 0);
      request.setWaitMs(Math.min(leftMs, WAIT_MAX_MS));
      long sentAt = System.nanoTime();
      Duration pause;
      try {
        AcquireResponse response = caller.await(leases.acquire(request.build()));
        Duration validity = Duration.ofMillis(response.getValidityMs());
        if (response.getOutcome() == AcquireResponse.Outcome.ACQUIRED) {
          boolean isFresh =
              System.nanoTime() - sentAt < validity.toNanos() / Heartbeat.SHARE_AFTER_FAILURE;
          if (request.getWaitMs() == 0 || isFresh) {
            return new Lease(calls, leases, request.build(), response, sentAt);
          }
          // After a wait, it is unknown when the lease began. Repeating the call with the same
          // attempt id returns the same lease with its remaining time.
          mustConfirm = true;
          continue;
        }
        mustConfirm = false;
        pause = pauseWhileHeld(response, until, request.getResource());
      } catch (ExecutionException e) {
        Throwable error = e.getCause();
        long random = ThreadLocalRandom.current().nextLong(2 * Transport.PAUSE_FIRST_NANOS);
        pause = Statuses.retryDelay(error).plusNanos(random);
        if (!Statuses.isRetryableStatus(error)
            || System.nanoTime() + pause.toNanos() > retryDeadline) {
          throw Begin.notRun(error);
        }
      }
      caller.sleep(pause);
    }
  }

  private static Duration pauseWhileHeld(AcquireResponse response, long until, String resource) {
    Duration retryAfter = Duration.ofMillis(response.getRetryAfterMs());
    Duration left = Duration.ofNanos(until - System.nanoTime());
    if (left.isNegative() || left.isZero() || retryAfter.isZero()) {
      String reason = resource + " is held by " + response.getOwner();
      throw new OncewardNotRunException(Outcome.IN_PROGRESS, retryAfter, reason, null);
    }
    return left.compareTo(retryAfter) < 0 ? left : retryAfter;
  }
}
