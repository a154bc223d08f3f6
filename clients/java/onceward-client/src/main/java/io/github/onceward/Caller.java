package io.github.onceward;

import io.grpc.Context;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Whoever waits for an answer. It leaves when its thread is interrupted, or when the gRPC call that
 * it serves is cancelled or over its deadline.
 */
final class Caller {
  private final Context context = Context.current();

  /** Says that the caller has left; the cause says how. */
  static final class LeftException extends Exception {
    private static final long serialVersionUID = 1;

    LeftException(Throwable cause) {
      super(OncewardException.reasonOf(cause), cause);
    }

    boolean isLate() {
      return getCause() instanceof TimeoutException;
    }
  }

  /** Goes on where the caller is still there. */
  void check() throws LeftException {
    if (Thread.currentThread().isInterrupted()) {
      throw new LeftException(new InterruptedException("the thread was interrupted"));
    }
    if (context.isCancelled()) {
      throw contextEnded();
    }
  }

  /** The time until the deadline of the gRPC call that it serves, but at most {@code max}. */
  Duration timeLeft(Duration max) {
    Deadline deadline = context.getDeadline();
    return deadline == null
        ? max
        : Duration.ofNanos(Math.min(max.toNanos(), deadline.timeRemaining(TimeUnit.NANOSECONDS)));
  }

  private LeftException contextEnded() {
    Throwable cause = context.cancellationCause();
    return new LeftException(
        cause == null ? new CancellationException("the gRPC context was cancelled") : cause);
  }

  /** Waits for a future, which goes on when the caller leaves. */
  <T> T await(CompletableFuture<T> answer) throws LeftException, ExecutionException {
    check();
    CompletableFuture<T> waiting = answer.copy();
    Context.CancellationListener left = ended -> waiting.cancel(false);
    context.addListener(left, Runnable::run);
    try {
      return waiting.get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new LeftException(e);
    } catch (CancellationException e) {
      throw contextEnded();
    } finally {
      context.removeListener(left);
    }
  }

  void sleep(Duration duration) throws LeftException {
    try {
      await(
          new CompletableFuture<Void>()
              .completeOnTimeout(null, duration.toNanos(), TimeUnit.NANOSECONDS));
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Waits whatever becomes of the caller. An interruption is kept for later. */
  static <T> T awaitAnyway(CompletableFuture<T> answer) throws ExecutionException {
    boolean isInterrupted = false;
    try {
      while (true) {
        try {
          return answer.get();
        } catch (InterruptedException e) {
          isInterrupted = true;
        }
      }
    } finally {
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
