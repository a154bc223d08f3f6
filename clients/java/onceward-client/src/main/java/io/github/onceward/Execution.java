package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.CompleteRequest;
import com.onceward.v1.CompleteResponse;
import io.grpc.Context;
import java.lang.reflect.Type;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** A started attempt: keeps its lease alive, runs its effect and records the outcome. */
final class Execution {
  private final Calls calls;
  private final Settings settings;
  private final BeginRequest begun;
  private final String traceparent;
  private final Attempt attempt;
  private final Heartbeat heartbeat;

  /** The attempt whose effect made this call, or null. */
  private final Attempt outer;

  /** Whether the transaction around the call has committed; null if there is none. */
  private CompletableFuture<Boolean> committed;

  Execution(
      Calls calls,
      Settings settings,
      BeginRequest begun,
      com.onceward.v1.Attempt given,
      String traceparent,
      Attempt outer) {
    this.calls = calls;
    this.settings = settings;
    this.begun = begun;
    this.traceparent = traceparent;
    this.outer = outer;
    attempt = new Attempt(calls, begun.getAddress(), given, traceparent, settings);
    heartbeat =
        new Heartbeat(
            calls, begun.getAddress(), given.getFencingToken(), given.getLeaseMs(), attempt::lose);
  }

  /** Returns the value for the caller. */
  <X extends Exception> Object run(Effect<?, X> effect, Type type) throws X {
    if (!attempt.isUnguarded()) {
      heartbeat.start();
    }
    attempt.innerCalls.open();
    Object value;
    try {
      value = runEffect(effect);
      ReceivedResponses.checkReturned(value);
      if (attempt.transactions.mismatch() != null && !LazyResults.isFuture(value)) {
        throw attempt.transactions.mismatch();
      }
      if (Spring.isInTransaction()) {
        committed = SpringTransaction.current().defer(calls, begun, value);
      }
    } catch (Throwable thrown) {
      RuntimeException replacement = fail(thrown);
      if (replacement != null) {
        throw replacement;
      }
      throw thrown;
    }
    if (LazyResults.isFuture(value)) {
      return finishLater(value, type);
    }
    succeed(value, type);
    return value;
  }

  private <X extends Exception> Object runEffect(Effect<?, X> effect) throws X {
    Context caller = Context.current();
    Context running =
        (settings.isDetached ? caller.fork() : caller).withValue(Attempt.CURRENT, attempt);
    attempt.parts.effectStarted(caller, outer);
    Context before = running.attach();
    try {
      return effect.run(attempt);
    } finally {
      running.detach(before);
    }
  }

  /** Cancelling the returned future does not prevent the outcome from being recorded. */
  private Object finishLater(Object future, Type type) {
    CompletableFuture<?> pending =
        LazyResults.toCompletable(future).thenApply(ReceivedResponses::checkReturned);
    CompletableFuture<Object> recorded =
        pending.handleAsync(
            (value, error) -> {
              if (error == null && attempt.transactions.mismatch() == null) {
                succeed(value, type);
                return value;
              }
              Throwable cause = LazyResults.unwrap(error);
              if (cause instanceof CancellationException || cause instanceof TimeoutException) {
                attempt.ambiguousFromHere(); // The work behind the future may still be running.
              }
              RuntimeException replacement = fail(cause);
              throw new CompletionException(replacement == null ? cause : replacement);
            },
            pending.isDone() ? Runnable::run : Calls.WORKERS);
    calls.beforeClose(recorded);
    if (!settings.returnsFuture) {
      return future;
    }
    return (outer == null ? recorded : reportToOuter(recorded)).copy();
  }

  /** The call stays a part of the outer attempt until its future has completed. */
  private CompletableFuture<Object> reportToOuter(CompletableFuture<Object> recorded) {
    outer.parts.partStarted();
    return recorded.whenComplete((value, error) -> {
      boolean canStillSucceed =
          LazyResults.unwrap(error) instanceof RetryableException
              || error != null && attempt.hasPendingCall();
      if (canStillSucceed && outer.isRepeatable()) {
        outer.parts.pendingCalls.add(begun.getAddress());
      }
      outer.parts.partEnded();
    });
  }

  private void succeed(Object value, Type type) {
    Throwable late = attempt.parts.awaitTransactions();
    attempt.innerCalls.close();
    if (late != null) {
      var unknown =
          new OncewardException(
              "the effect returned before its inTx, which then failed, so the outcome is unknown."
                  + " Wait for inTx inside the effect",
              late);
      fail(unknown);
      throw unknown;
    }
    attempt.parts.effectEnded(null);
    if (LazyResults.isPublisher(value)) {
      heartbeat.stop();
      Warnings.once(
          settings.address.getOperation(),
          "publisher",
          "the effect returned a Publisher, which runs only when subscribed to, so its outcome is"
              + " unknown. Return a future, such as mono.toFuture(), or block inside the effect");
      return;
    }
    if (!isCommitConfirmed()) {
      leaveUnknown();
      return;
    }
    com.onceward.v1.Result result;
    try {
      result = Results.encode(value, type, settings);
    } catch (Exception | StackOverflowError e) {
      // It has run, so nobody may run it again. Its length says that it has a result.
      storeResult(com.onceward.v1.Result.newBuilder().setBodySize(1).build(), value);
      throw OncewardNotStoredException.unencodable(value, e);
    } catch (Error e) {
      heartbeat.stop();
      throw e;
    }
    storeResult(result, value);
  }

  /**
   * False if a JDBC transaction that wrote the effect's row is known to be still open.
   *
   * @throws OncewardException if it was rolled back, or is still open and the call is ordered
   */
  private boolean isCommitConfirmed() {
    String open =
        "the effect returned while its transaction was still open, so its outcome is unknown."
            + " Begin and commit the transaction inside once, for example with inTx";
    try {
      if (!attempt.transactions.hasOpenTransaction()) {
        return true;
      }
      if (outer != null) {
        attempt.transactions.handTo(outer.transactions, true);
      }
      if (begun.hasOrdering()) {
        // Otherwise a consumer would acknowledge the message, and its stream would stall.
        String then =
            ". Unless the call is repeatable, its stream then waits for `onceward resolve --retry`";
        throw new OncewardException("roll back: " + open + then, null);
      }
    } catch (RuntimeException e) {
      leaveUnknown();
      throw e;
    }
    Warnings.once(settings.address.getOperation(), "open transaction", open);
    return false;
  }

  private void storeResult(com.onceward.v1.Result result, Object value) {
    CompleteRequest.Builder request =
        CompleteRequest.newBuilder().setKind(CompleteRequest.Kind.SUCCEEDED).setResult(result);
    if (committed == null) {
      complete(request, value, null);
      return;
    }
    committed.thenAccept(isCommitted -> {
      if (!isCommitted) {
        leaveUnknown();
        return;
      }
      try {
        complete(request, value, null);
      } catch (OncewardNotStoredException e) {
        // The call has returned, so there is no caller left to throw to.
        Warnings.log(
            begun.getAddress().getOperation(),
            "key " + begun.getAddress().getKey() + ": " + e.getMessage());
      }
    });
  }

  /** Records a failure. Returns what to throw instead, or null to rethrow the exception. */
  private RuntimeException fail(Throwable thrown) {
    attempt.innerCalls.close();
    attempt.parts.effectEnded(thrown);
    if (outer != null) {
      attempt.transactions.handTo(outer.transactions, false);
    }
    if (attempt.transactions.mismatch() != null) {
      releaseAfterMismatch();
      return attempt.transactions.mismatch();
    }
    if (attempt.isLost()) {
      Suppressed.addNote(thrown, "another attempt has taken over", null);
    }
    EndingException ending = attempt.parts.ownMark(thrown);
    if (ending != null) {
      storeEnding(ending);
      return ending.toldCopy();
    }
    heartbeat.stop();
    attempt.saveErrorType(thrown);
    leaveUnknown();
    return isOfInnerCall(thrown) ? new EffectException(thrown) : null;
  }

  /** Frees the key for the request that wrote the row, unless this one may have had an effect. */
  private void releaseAfterMismatch() {
    heartbeat.stop();
    if (attempt.transactions.isSafeToRetry() && !attempt.isUnguarded()) {
      calls.release(begun.getAddress(), attempt.token()).join();
    }
  }

  /** Whether whoever called this effect would take the exception for what became of it. */
  private boolean isOfInnerCall(Throwable thrown) {
    return thrown instanceof OncewardException
        && !(thrown instanceof EffectException)
        && !attempt.transactions.isResultGone(thrown);
  }

  /**
   * Stores nothing. The lease is ended early if a retry is safe while a request of this attempt is
   * still in flight, or if a middleware holds the key, so that no retry runs.
   */
  private void leaveUnknown() {
    heartbeat.stop();
    boolean isHeld = attempt.isAbandoned && !attempt.transactions.isAmbiguous();
    if ((attempt.transactions.isSafeToRetry() || isHeld)
        && settings.question == null
        && !attempt.isUnguarded()
        && !attempt.isLost()) {
      heartbeat.endLease();
    }
  }

  /**
   * Records what the effect says of its own end. Where the sidecar does not answer the lease
   * lapses, which is the safe side; the exception says so where the effect has failed for good.
   */
  private void storeEnding(EndingException ending) {
    CompleteRequest.Builder request =
        CompleteRequest.newBuilder().setError(String.valueOf(ending.getMessage()));
    if (ending instanceof FatalException) {
      complete(request.setKind(CompleteRequest.Kind.FAILED), null, ending);
      return;
    }
    request.setKind(CompleteRequest.Kind.RETRYABLE);
    if (ending instanceof RetryableException retryable && !retryable.pause().isZero()) {
      request.setRetryAfterMs(
          Math.max(retryable.pause().toMillis(), 1)); // 0 would leave the pause to the sidecar.
    }
    try {
      complete(request, null, ending);
    } catch (OncewardNotStoredException e) {
      ending.addSuppressed(e);
    }
  }

  private void complete(CompleteRequest.Builder request, Object value, EndingException ending) {
    if (attempt.isUnguarded()) {
      return;
    }
    request.setAddress(begun.getAddress()).setFencingToken(attempt.token());
    if (request.getKind() != CompleteRequest.Kind.RETRYABLE) {
      request.setTombstoneRetentionMs(settings.tombstoneMs);
    }
    CompleteResponse response;
    try {
      response = new Completion(calls, traceparent).store(request.build());
    } catch (ExecutionException e) {
      Throwable error = e.getCause();
      Throwable cause = ending == null ? error : ending;
      var notStored =
          new OncewardNotStoredException(
              Statuses.outcomeOf(error), value, Statuses.reasonOf(error), cause);
      notStored.unconfirmed = notStored.outcome() == Outcome.NO_ANSWER ? request.build() : null;
      throw notStored;
    } finally {
      heartbeat.stop();
    }
    Outcome problem = Completion.problemOf(response);
    if (problem != null && ending == null) {
      throw new OncewardNotStoredException(problem, value, null, null);
    }
  }
}
