package io.github.onceward;

import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Channel;
import io.grpc.Status;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Sends the calls of IdempotencyService: on a stream, or by themselves where they are long or
 * traced.
 */
final class Transport {
  /** Bounds of the pause before another try, which doubles each time. */
  static final long PAUSE_FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** Short, so that a call notices the end of an outage before its timeout. */
  private static final long PAUSE_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /**
   * When the next call opens another stream, since a proxy spreads streams over sidecars, not
   * messages.
   */
  private static final long STREAM_AGE_SECONDS = 30;

  private final Channel channel;
  private final LockFreeTimer timer;
  private final PollingLock lock = new PollingLock();
  private final Set<Asking> unanswered = ConcurrentHashMap.newKeySet();
  private volatile SessionStream current;
  private boolean isClosed;

  Transport(Channel channel, LockFreeTimer timer) {
    this.channel = channel;
    this.timer = timer;
  }

  void close() {
    lock.lock();
    try {
      isClosed = true;
    } finally {
      lock.unlock();
    }
    if (current != null) {
      current.end();
    }
  }

  /**
   * Sends a call until it is answered, refused for good, or the total time is over. A try ends
   * after the time that is said for each. The traceparent is empty where there is none.
   */
  CompletableFuture<SessionResponse> ask(
      SessionRequest request, String traceparent, Duration total, Duration each) {
    Asking asking =
        new Asking(request, traceparent, System.nanoTime() + total.toNanos(), each.toNanos());
    unanswered.add(asking);
    asking.answer.whenComplete((response, error) -> unanswered.remove(asking));
    asking.run();
    return asking.answer;
  }

  /** Tells whoever still waits that there will be no other try: the timer has ended. */
  void giveUp() {
    for (Asking asking : unanswered) {
      asking.answer.completeExceptionally(
          asking.before == null
              ? Status.UNAVAILABLE.withDescription("the client is closed").asRuntimeException()
              : asking.before);
    }
  }

  private final class Asking implements Runnable {
    private final SessionRequest request;
    private final String traceparent;
    private final long until;
    private final long tryNanos;
    private final CompletableFuture<SessionResponse> answer = new CompletableFuture<>();
    private long ceiling = PAUSE_FIRST_NANOS;
    private volatile Throwable before;

    Asking(SessionRequest request, String traceparent, long until, long tryNanos) {
      this.request = request;
      this.traceparent = traceparent;
      this.until = until;
      this.tryNanos = tryNanos;
    }

    @Override
    public void run() {
      long left = Math.max(until - System.nanoTime(), 1);
      send(request, traceparent, Math.min(left, tryNanos)).whenComplete(this::ended);
    }

    private void ended(SessionResponse response, Throwable error) {
      if (error == null) {
        answer.complete(response);
        return;
      }
      long left = until - System.nanoTime();
      if (left <= 0 && before != null) {
        answer.completeExceptionally(before); // It says more than that the time is over.
        return;
      }
      long pause =
          Statuses.retryDelay(error).toNanos() + ThreadLocalRandom.current().nextLong(ceiling);
      // The effect has run, so its Complete waits for a valid token to appear in the file.
      boolean awaitsToken = request.hasComplete() && Statuses.isUnauthenticated(error);
      if (left < pause || !(awaitsToken || Statuses.isRetryableStatus(error))) {
        answer.completeExceptionally(error);
        return;
      }
      before = error;
      ceiling = Math.min(2 * ceiling, PAUSE_MAX_NANOS);
      try {
        timer.schedule(this, pause, TimeUnit.NANOSECONDS);
      } catch (RejectedExecutionException closed) {
        answer.completeExceptionally(error);
      }
    }
  }

  private CompletableFuture<SessionResponse> send(
      SessionRequest request, String traceparent, long timeoutNanos) {
    PendingCall call = new PendingCall(request);
    if (call.size > BatchQueue.BYTES_MAX || isSampled(traceparent)) {
      return SingleCall.make(channel, request, traceparent, timeoutNanos);
    }
    SessionStream stream = enqueue(call);
    if (stream == null) {
      return CompletableFuture.failedFuture(
          Status.FAILED_PRECONDITION.withDescription("the client is closed").asRuntimeException());
    }
    Future<?> late;
    try {
      late = timer.schedule(() -> giveUp(stream, call), timeoutNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException closed) {
      return call.answer; // Closing the client fails the call.
    }
    return call.answer
        .whenComplete((response, error) -> late.cancel(false))
        .exceptionallyCompose(error ->
            Statuses.hasReason(error, "RESPONSE_TOO_LARGE")
                ? SingleCall.make(channel, request, traceparent, timeoutNanos)
                : CompletableFuture.failedFuture(error));
  }

  private static void giveUp(SessionStream stream, PendingCall call) {
    stream.abandon(call);
    call.answer.completeExceptionally(
        Status.DEADLINE_EXCEEDED
            .withDescription("timed out waiting for the sidecar")
            .asRuntimeException());
  }

  /** Gives the call to the current stream, or to a new one; null once the client is closed. */
  private SessionStream enqueue(PendingCall call) {
    while (true) {
      // Outside of the lock: a callback may come here while it holds the lock of its stream.
      SessionStream stream = current;
      if (stream != null && stream.add(call)) {
        return stream;
      }
      lock.lock();
      try {
        if (isClosed) {
          return null;
        }
        if (current == stream) {
          SessionStream opened = SessionStream.open(channel, call);
          timer.schedule(opened::retire, STREAM_AGE_SECONDS, TimeUnit.SECONDS);
          current = opened;
          return opened;
        }
      } finally {
        lock.unlock();
      }
    }
  }

  /** Whether the call belongs to a sampled trace, which a stream shared by many cannot tell. */
  private static boolean isSampled(String traceparent) {
    return !traceparent.isEmpty()
        && "13579bdf".indexOf(traceparent.charAt(traceparent.length() - 1)) >= 0;
  }
}
