package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.ReleaseRequest;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * What a client and its attempts share: the way to the sidecar, a clock, and what is not to be lost
 * when they end.
 */
final class Calls {
  /** How long a call is repeated, besides what it waits. */
  static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);

  /** Runs work that may block, which must stay off the network and timer threads. */
  static final Executor WORKERS =
      Executors.newCachedThreadPool(task -> daemon(task, "onceward-worker"));

  final Transport transport;
  final LockFreeTimer timer;
  final Backlog backlog;
  final OutageLog outages;
  final BeginWindow begins = new BeginWindow(System::nanoTime);

  /** The leases that are neither released nor lost. */
  final Set<Lease> held = ConcurrentHashMap.newKeySet();

  private final Set<CompletableFuture<?>> unfinished = ConcurrentHashMap.newKeySet();
  private final Set<CompletableFuture<Boolean>> pauses = ConcurrentHashMap.newKeySet();
  private volatile boolean isClosing;
  private final AtomicBoolean isClosed = new AtomicBoolean();

  Calls(Transport transport, LockFreeTimer timer, String address) {
    this.transport = transport;
    this.timer = timer;
    this.backlog = new Backlog(timer);
    this.outages = new OutageLog(address);
  }

  static Thread daemon(Runnable task, String name) {
    Thread thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  /** Lets {@link #close} wait for something. */
  <T> CompletableFuture<T> beforeClose(CompletableFuture<T> work) {
    unfinished.add(work);
    work.whenComplete((value, error) -> unfinished.remove(work));
    return work;
  }

  /** Completes with true after the duration, or with false as soon as the client is closing. */
  CompletableFuture<Boolean> pause(Duration duration) {
    CompletableFuture<Boolean> pause = new CompletableFuture<>();
    pauses.add(pause);
    pause.whenComplete((isOpen, error) -> pauses.remove(pause));
    if (isClosing) {
      pause.complete(false);
    }
    return pause.completeOnTimeout(true, duration.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Waits for what is on its way, {@link #CALL_TIMEOUT} at most. */
  void close() {
    isClosing = true;
    pauses.forEach(pause -> pause.complete(false));
    begins.close();
    beforeClose(backlog.flush());
    CompletableFuture<?> finished =
        CompletableFuture.allOf(unfinished.toArray(CompletableFuture<?>[]::new))
            .exceptionally(error -> null)
            .thenCompose(ended -> backlog.finish());
    try {
      finished.get(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      // Leases lapse, which is the safe side.
    }
    transport.close();
    timer.shutdown();
    held.forEach(Lease::loseAtExpiry);
    transport.giveUp();
    if (!isClosed.getAndSet(true) && backlog.size() > 0) {
      Warnings.log(
          "the client was closed before it could report the outcome of %d keys, which may stay unresolved"
              .formatted(backlog.size()));
    }
  }

  /** Asks for an attempt until there is an answer, whether or not the caller is still there. */
  private CompletableFuture<BeginResponse> send(
      BeginRequest request, String traceparent, Duration total) {
    SessionRequest call = SessionRequest.newBuilder().setBegin(request).build();
    return transport.ask(call, traceparent, total, total).thenApply(SessionResponse::getBegin);
  }

  /**
   * Like {@link #send}, after waiting for a slot.
   *
   * @throws OncewardNotRunException if the call is not sent
   */
  CompletableFuture<BeginResponse> begin(Caller caller, BeginRequest request, String traceparent)
      throws Caller.LeftException {
    // A Begin that waits for another attempt would hold its slot for that whole wait.
    if (request.getWaitMs() > 0) {
      return send(request, traceparent, CALL_TIMEOUT.plusMillis(request.getWaitMs()));
    }
    Duration left = begins.enter(caller, CALL_TIMEOUT, Attempt.current() != null);
    CompletableFuture<BeginResponse> answer;
    try {
      answer = send(request, traceparent, left);
    } catch (RuntimeException e) {
      begins.leave();
      throw e;
    }
    answer.whenComplete((response, error) -> begins.leave());
    return answer;
  }

  /** Finds the attempt that a Begin without a response may have started, and releases it. */
  void giveUp(BeginRequest request, String traceparent) {
    BeginRequest lookup = request.toBuilder().clearWaitMs().setResumeOnly(true).build();
    persist(() ->
        send(lookup, traceparent, CALL_TIMEOUT)
            .thenCompose(response -> release(request.getAddress(), response)));
  }

  /** Releases the caller's unused attempt, if the response has one. */
  CompletableFuture<?> release(RecordAddress address, BeginResponse response) {
    long token =
        response.getOwnAttempt()
            ? response.getRecord().getFencingToken()
            : response.getAttempt().getFencingToken();
    return token == 0 ? CompletableFuture.completedFuture(null) : release(address, token);
  }

  CompletableFuture<?> release(RecordAddress address, long token) {
    ReleaseRequest release =
        ReleaseRequest.newBuilder().setAddress(address).setFencingToken(token).build();
    SessionRequest call = SessionRequest.newBuilder().setRelease(release).build();
    return persist(() -> transport.ask(call, "", CALL_TIMEOUT, CALL_TIMEOUT));
  }

  /** Completes normally after the first try. The backlog makes any further ones. */
  private CompletableFuture<?> persist(Supplier<CompletableFuture<?>> call) {
    return beforeClose(
        call.get()
            .handle((response, error) -> {
              if (error != null && Backlog.isTransient(error)) {
                backlog.add(call, 0);
              }
              return null;
            }));
  }
}
