package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.Ordering;
import com.onceward.v1.Record;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Asks whether an effect may run, and waits while the attempt of another caller runs. */
final class Begin {
  /** The longest that one call waits; what is longer are several. */
  private static final Duration WAIT_MAX = Duration.ofSeconds(10);

  private final Calls calls;
  private final BeginRequest request;
  private final String traceparent;
  private final Caller caller = new Caller();

  Begin(Calls calls, BeginRequest request, String traceparent) {
    this.calls = calls;
    this.request = request;
    this.traceparent = traceparent;
  }

  /** Asks without waiting first, since that is cheap and mostly the end of it. */
  BeginResponse ask(Duration wait) {
    BeginResponse response;
    try {
      response = ask(request);
    } catch (Caller.LeftException e) {
      throw new OncewardNotRunException(
          Outcome.NO_ANSWER, Duration.ZERO, e.getMessage(), e.getCause());
    }
    long until = System.nanoTime() + wait.toNanos();
    try {
      for (Duration left = wait; isBusy(response) && isPositive(left); left = leftUntil(until)) {
        Duration now = left.compareTo(WAIT_MAX) < 0 ? left : WAIT_MAX;
        long asked = System.nanoTime();
        response = ask(request.toBuilder().setWaitMs(Math.max(now.toMillis(), 1)).build());
        // A sidecar that stops, or has too many who wait, ends a wait early.
        Duration unwaited = leftUntil(asked + now.toNanos());
        Duration pause = Duration.ofMillis(response.getRetryAfterMs());
        Duration early = unwaited.compareTo(pause) < 0 ? unwaited : pause;
        if (isBusy(response) && isPositive(early)) {
          caller.sleep(early);
        }
      }
      if (response.getOutcome() == BeginResponse.Outcome.STARTED) {
        caller.check();
      }
      return response;
    } catch (Caller.LeftException e) {
      calls.release(request.getAddress(), response);
      throw leftWhileBusy(response, e);
    }
  }

  private static boolean isBusy(BeginResponse response) {
    return response.getOutcome() == BeginResponse.Outcome.IN_PROGRESS;
  }

  private static boolean isPositive(Duration duration) {
    return !duration.isNegative() && !duration.isZero();
  }

  private static Duration leftUntil(long nanoTime) {
    return Duration.ofNanos(nanoTime - System.nanoTime());
  }

  /** The exception of a caller that had no time to wait for another one's attempt. */
  private static OncewardNotRunException leftWhileBusy(
      BeginResponse response, Caller.LeftException left) {
    if (!isBusy(response)) {
      return new OncewardNotRunException(
          Outcome.NO_ANSWER, Duration.ZERO, left.getMessage(), left.getCause());
    }
    String reason =
        left.isLate()
            ? "the deadline of the gRPC call is shorter than that attempt's remaining lease:"
                + " set a later deadline or a shorter leaseTime"
            : left.getMessage();
    Duration pause = Duration.ofMillis(response.getRetryAfterMs());
    return new OncewardNotRunException(Outcome.IN_PROGRESS, pause, reason, left.getCause());
  }

  /**
   * One Begin. If the caller leaves, an attempt that it may have started is given up rather than
   * left to lapse.
   */
  private BeginResponse ask(BeginRequest asked) throws Caller.LeftException {
    caller.check();
    CompletableFuture<BeginResponse> answer = calls.begin(caller, asked, traceparent);
    BeginResponse response;
    try {
      response = Thread.currentThread().isVirtual() ? awaitRenewing(answer) : caller.await(answer);
    } catch (ExecutionException e) {
      Throwable error = e.getCause();
      if (Statuses.isRetryableStatus(error)) {
        calls.giveUp(asked, traceparent);
      } else if (Statuses.isRejection(error)) {
        // Filters and interceptors turn the exception into a 503 that does not name the cause.
        Warnings.once("the sidecar denied access: " + Statuses.messageOf(error));
      }
      calls.outages.warn(error);
      throw notRun(error);
    } catch (Caller.LeftException e) {
      calls.beforeClose(
          answer.whenComplete((late, error) -> {
            if (error == null) {
              calls.release(asked.getAddress(), late);
            } else {
              calls.giveUp(asked, traceparent);
            }
          }));
      throw e;
    }
    if (Version.isOlder(response.getSidecarVersion())) {
      calls.release(asked.getAddress(), response).join();
      RuntimeException tooOld = Version.sidecarTooOld();
      calls.outages.warn(tooOld);
      throw notRun(tooOld);
    }
    return response;
  }

  /**
   * Renews a new attempt's lease from the response until this thread runs again. In an overload, a
   * virtual thread can wait seconds for a carrier.
   */
  private BeginResponse awaitRenewing(CompletableFuture<BeginResponse> answer)
      throws Caller.LeftException, ExecutionException {
    CompletableFuture<Heartbeat> renewing = answer.thenApply(this::startHeartbeat);
    try {
      return caller.await(answer);
    } finally {
      renewing.thenAccept(Heartbeat::stop);
    }
  }

  private Heartbeat startHeartbeat(BeginResponse response) {
    long token = response.getAttempt().getFencingToken();
    long leaseMs = response.getAttempt().getLeaseMs();
    Heartbeat heartbeat = new Heartbeat(calls, request.getAddress(), token, leaseMs, () -> {});
    if (token != 0) {
      heartbeat.start();
    }
    return heartbeat;
  }

  /** Says that there was no answer to go by. */
  static OncewardNotRunException notRun(Throwable error) {
    Outcome outcome = Statuses.outcomeOf(error);
    return new OncewardNotRunException(
        outcome, Statuses.retryDelay(error), Statuses.reasonOf(error), error);
  }

  /**
   * The record of an effect that has happened.
   *
   * @throws OncewardNotRunException for every other answer that starts nothing
   */
  static Record replay(BeginRequest request, BeginResponse response) {
    Record record = response.getRecord();
    Outcome outcome =
        switch (response.getOutcome()) {
          case REPLAY -> Outcome.FAILED;
          case IN_PROGRESS -> Outcome.IN_PROGRESS;
          case MISMATCH -> Outcome.MISMATCH;
          case UNRESOLVED -> Outcome.UNRESOLVED;
          case BACKING_OFF -> Outcome.BACKING_OFF;
          case STALE -> Outcome.STALE;
          case GAP -> Outcome.GAP;
          case CONFLICT -> Outcome.CONFLICT;
          default -> Outcome.UNKNOWN;
        };
    if (outcome == Outcome.FAILED && record.getState() == Record.State.SUCCEEDED) {
      return record;
    }
    String lastError = record.getLastError().isEmpty() ? null : record.getLastError();
    String detail = outcome == Outcome.UNRESOLVED ? withListing(request, lastError) : lastError;
    String reason =
        outcome == Outcome.CONFLICT
            ? conflictOf(request.getOrdering(), response)
            : RetryWindow.explain(request, record, detail);
    throw new OncewardNotRunException(
        outcome, Duration.ofMillis(response.getRetryAfterMs()), reason, null);
  }

  /** Adds the command that lists a held record to a reason, which may be null. */
  static String withListing(BeginRequest request, String reason) {
    var address = request.getAddress();
    String namespace = address.getNamespace().isEmpty() ? "default" : address.getNamespace();
    String listing =
        "`onceward list --namespace %s --operation %s` shows its record"
            .formatted(shellWord(namespace), shellWord(address.getOperation()));
    return reason == null ? listing : listing + ": " + reason;
  }

  private static String shellWord(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }

  private static String conflictOf(Ordering ordering, BeginResponse response) {
    if (ordering.getMode() != Ordering.Mode.EXACT) {
      if (ordering.getSequence() == 0) {
        return "streams start at 1: add 1 to every sequence number of new streams,"
            + " or call ordered with an Ordering whose initial is 0";
      }
      return "its sequence number belongs to another key";
    }
    return "the call has version %s, but the stream is at version %s"
        .formatted(
            Long.toUnsignedString(ordering.getSequence()),
            Long.toUnsignedString(response.getExpectedSequence()));
  }
}
