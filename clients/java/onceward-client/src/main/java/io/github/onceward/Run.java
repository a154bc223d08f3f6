package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.Fingerprint;
import com.onceward.v1.GetRequest;
import com.onceward.v1.GetResponse;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.SessionRequest;
import java.lang.reflect.Type;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * One call of an effect: sends Begin, and runs the effect if the sidecar starts an attempt.
 *
 * <p>{@link #run} has three layers. The first two matter only for a workflow's step or an inner
 * call: {@link #runInGroup} notices two effects with one address, and {@link #runAsPart} reports to
 * the enclosing attempt. {@link #beginAndExecute} makes the calls.
 */
final class Run {
  /** The outcomes after which the same call can still run. */
  private static final Set<Outcome> PENDING =
      Set.of(
          Outcome.IN_PROGRESS,
          Outcome.BACKING_OFF,
          Outcome.GAP,
          Outcome.UNRESOLVED,
          Outcome.NO_ANSWER);

  private final Calls calls;
  private final Settings settings;
  private final Type type;
  private final String traceparent;

  /** The running attempt whose downstream key is this call's key, or null. */
  private final Attempt keyIssuer;

  /** The type is that of the stored value: for a future, the type that it completes with. */
  Run(Calls calls, Settings settings, Type type) {
    this.calls = calls;
    this.settings = settings;
    this.type = type;
    this.traceparent = settings.tracedBy();
    this.keyIssuer = InnerCalls.ownerOf(settings.address.getKey());
  }

  /** Either the value that the effect returned, or the record of an earlier success to replay. */
  record Ended(Object value, com.onceward.v1.Record record) {}

  /** Runs the effect, unless an earlier call has succeeded. */
  <X extends Exception> Ended run(Effect<?, X> effect) throws X {
    if (settings.inheritsRepeatable && outer() != null) {
      settings.begin.setLapsePolicy(BeginRequest.LapsePolicy.HOLD);
    }
    // The attempt's group comes first, because it also sees the steps of its other workflows.
    CallGroup inner = keyIssuer == null ? null : keyIssuer.innerCalls.group();
    CallGroup group = inner == null ? settings.steps : inner;
    return group == null
        ? runAsPart(effect)
        : runInGroup(group.join(settings.address.build()), effect);
  }

  /** Tells the group whether this call ran, failed or was replayed. */
  private <X extends Exception> Ended runInGroup(CallGroup.Member member, Effect<?, X> effect)
      throws X {
    AtomicBoolean hasRun = new AtomicBoolean();
    Effect<Object, X> noting =
        attempt -> {
          hasRun.set(true);
          member.started();
          return effect.run(attempt);
        };
    Ended ended;
    try {
      ended = runAsPart(noting);
    } catch (Throwable thrown) {
      member.failed();
      throw thrown;
    }
    if (!hasRun.get()) {
      member.replayed();
    } else if (ended.value() instanceof CompletionStage<?> future) {
      future.whenComplete((value, error) -> {
        if (error != null) {
          member.failed();
        }
      });
    }
    return ended;
  }

  /** Decodes a replay, and reports a result that is gone to the enclosing attempt. */
  Object replay(Supplier<Object> decode) {
    try {
      return decode.get();
    } catch (OncewardNotRunException e) {
      noteMissingResult(e);
      throw e;
    }
  }

  /**
   * An earlier attempt of the enclosing effect may have made this call. A retry that cannot get its
   * result is half done, so its error must not be stored as final.
   */
  private void noteMissingResult(OncewardNotRunException notRun) {
    boolean isMissing =
        notRun.outcome() == Outcome.MISMATCH || notRun.outcome() == Outcome.RESULT_GONE;
    if (isMissing && keyIssuer != null && keyIssuer.number() > 1) {
      notRun.leavesOuterUnfinished = true;
      outer().parts.pendingCalls.add(settings.address.build());
    }
  }

  /** The enclosing attempt, or null. On another thread, only the key identifies it. */
  private Attempt outer() {
    Attempt current = Attempt.current();
    return current == null ? keyIssuer : current;
  }

  /** Reports to the enclosing attempt whether this call has failed but can still succeed. */
  private <X extends Exception> Ended runAsPart(Effect<?, X> effect) throws X {
    Attempt outer = outer();
    if (outer == null) {
      return beginAndExecute(effect);
    }
    RecordAddress address = settings.address.build();
    outer.parts.pendingCalls.remove(address);
    Effect<Object, X> reporting =
        inner -> {
          try {
            return effect.run(inner);
          } catch (Throwable thrown) {
            if (inner.hasPendingCall()) {
              outer.parts.pendingCalls.add(address);
            }
            throw thrown;
          }
        };
    outer.parts.partStarted();
    try {
      return beginAndExecute(reporting);
    } catch (OncewardNotRunException | RetryableException e) {
      if (!(e instanceof OncewardNotRunException notRun) || PENDING.contains(notRun.outcome())) {
        outer.parts.pendingCalls.add(address);
      } else {
        noteMissingResult(notRun);
      }
      throw e;
    } finally {
      outer.parts.partEnded();
    }
  }

  private <X extends Exception> Ended beginAndExecute(Effect<?, X> effect) throws X {
    BeginRequest request = settings.request();
    if (keyIssuer != null) {
      request = request.toBuilder().setParent(keyIssuer.address).build();
    }
    warnOfLateRetries(request);
    if (settings.isRepeatable() && !settings.hasRetryWindow) {
      request = request.toBuilder().setRetryWindowMs(RetryWindow.REPEATABLE_MS).build();
    }
    if (Spring.isInTransaction()) {
      // An earlier call in this transaction may have run the effect, which is not committed yet.
      Ended earlier = SpringTransaction.current().beforeBegin(calls, request);
      if (earlier != null) {
        return earlier;
      }
    }
    BeginResponse response = begin(request);
    if (response.getOutcome() == BeginResponse.Outcome.MISMATCH) {
      // An earlier version of this client may have stored the request with another fingerprint.
      for (Fingerprint previous : settings.previousFingerprints.get()) {
        if (response.getOutcome() == BeginResponse.Outcome.MISMATCH
            && !previous.equals(request.getFingerprint())) {
          response = begin(request.toBuilder().setFingerprint(previous).build());
        }
      }
    }
    if (response.getOutcome() != BeginResponse.Outcome.STARTED || !response.hasAttempt()) {
      return new Ended(null, Begin.replay(request, response));
    }
    Execution execution =
        new Execution(calls, settings, request, response.getAttempt(), traceparent, outer());
    return new Ended(execution.run(effect, type), null);
  }

  /** Sends Begin, and again after it has freed a key that was held needlessly. */
  private BeginResponse begin(BeginRequest request) {
    BeginResponse response = beginAndWait(request);
    if (response.getOwnAttempt()) {
      // An earlier try of this Begin started an attempt, whose lease lapsed during an outage.
      calls.release(request.getAddress(), response).join();
      BeginRequest renewed = request.toBuilder().setAttemptId(Settings.newAttemptId()).build();
      response = beginAndWait(renewed);
    }
    boolean isUnresolved = response.getOutcome() == BeginResponse.Outcome.UNRESOLVED;
    if (isUnresolved && settings.question != null) {
      new Settlement(calls, settings, traceparent).settle(request, response.getRecord(), type);
      return beginAndWait(request);
    }
    return response;
  }

  private BeginResponse beginAndWait(BeginRequest request) {
    return new Begin(calls, request, traceparent).ask(settings.wait);
  }

  private void warnOfLateRetries(BeginRequest request) {
    boolean isRepeatable = request.getLapsePolicy() == BeginRequest.LapsePolicy.TAKE_OVER;
    if (isRepeatable && settings.question != null && request.getRetryWindowMs() == 0) {
      Warnings.once(
          request.getAddress().getOperation(),
          "ask",
          "with repeatable(), a retry after a crash runs the effect again without calling ask."
              + " Remove repeatable() unless the target deduplicates (see"
              + " docs/reference/switching.md first). Only if it does, keep"
              + " repeatable() and set retryWindow below the time that it remembers a key");
    }
  }

  /** Reads the record without changing it. */
  GetResponse get() {
    GetRequest.Builder get = GetRequest.newBuilder().setAddress(settings.request().getAddress());
    SessionRequest call = SessionRequest.newBuilder().setGet(get).build();
    try {
      return new Caller()
          .await(calls.transport.ask(call, traceparent, Calls.CALL_TIMEOUT, Calls.CALL_TIMEOUT))
          .getGet();
    } catch (ExecutionException | Caller.LeftException e) {
      throw Begin.notRun(e.getCause());
    }
  }
}
