package io.github.onceward.testing;

import com.google.protobuf.Any;
import com.google.protobuf.Timestamp;
import com.google.rpc.Code;
import com.google.rpc.ErrorInfo;
import com.onceward.v1.Attempt;
import com.onceward.v1.BeginRequest;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.Checkpoint;
import com.onceward.v1.CheckpointRequest;
import com.onceward.v1.CheckpointResponse;
import com.onceward.v1.CompleteRequest;
import com.onceward.v1.CompleteResponse;
import com.onceward.v1.Fingerprint;
import com.onceward.v1.GetRequest;
import com.onceward.v1.GetResponse;
import com.onceward.v1.Record;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.ReleaseRequest;
import com.onceward.v1.ReleaseResponse;
import com.onceward.v1.RenewRequest;
import com.onceward.v1.RenewResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Decides as a sidecar does, one call at a time. */
final class Records {
  private static final String CLIENT_VERSION = "0.12.0";

  private static final long LEASE_MS = 30_000;
  private static final long RESULT_MS = TimeUnit.DAYS.toMillis(1);
  private static final long TOMBSTONE_MS = TimeUnit.DAYS.toMillis(7);
  private static final long INNER_RESULT_MS = TimeUnit.DAYS.toMillis(90);
  private static final long RETRY_WINDOW_MS = TimeUnit.DAYS.toMillis(89);
  private static final long RETRYABLE_MS = TimeUnit.DAYS.toMillis(30);
  private static final Pattern STEP_OPERATION = Pattern.compile("[^/]*[^/ ]/");

  /** Marks a checkpoint that explains a failure. It never replaces the effect's own checkpoint. */
  private static final String CAUSE_PREFIX = "onceward:cause ";

  private final Map<RecordAddress, Kept> records = new HashMap<>();
  private final List<Crash> planned = new ArrayList<>();
  private long advancedMs;
  private long token;

  /** The attempts with a token up to this one died in a crash. */
  private long crashedToken;

  /** What is kept about one address. */
  private final class Kept {
    private Record.State state = Record.State.STATE_UNSPECIFIED;
    private Attempt attempt = Attempt.getDefaultInstance();
    private BeginRequest begun;
    private CompleteRequest completed = CompleteRequest.getDefaultInstance();

    /** When the lease lapses, or the back-off ends, in monotonic time, ms. */
    private long until;

    /** The same moment in advanced time. Retentions count from it. */
    private long retainedFrom;

    /** Happens at this attempt's Complete. */
    private Crash crash;

    /** Both in Unix time, ms. */
    private final long createdAt = System.currentTimeMillis() + advancedMs;

    private long deadLetteredAt;

    private void last(long milliseconds) {
      retainedFrom = advancedMs + milliseconds;
      until = TimeUnit.NANOSECONDS.toMillis(System.nanoTime()) + retainedFrom;
    }

    private long leftMs() {
      return until - TimeUnit.NANOSECONDS.toMillis(System.nanoTime()) - advancedMs;
    }

    /** Never shortens the lease. */
    private long extendedMs(long leaseMs) {
      return Math.max(leftMs(), orDefault(leaseMs, attempt.getLeaseMs()));
    }

    private long retentionMs() {
      return orDefault(begun.getRetentionMs(), begun.hasParent() ? INNER_RESULT_MS : RESULT_MS);
    }

    private long expiresAfterMs() {
      return switch (state) {
        case SUCCEEDED, FAILED ->
            Math.max(retentionMs(), orDefault(completed.getTombstoneRetentionMs(), TOMBSTONE_MS));
        case IN_PROGRESS, DEAD_LETTERED -> Long.MAX_VALUE;
        default -> attempt.getMaybeExecuted() ? Long.MAX_VALUE : RETRYABLE_MS;
      };
    }

    private Record.Builder toRecord() {
      boolean isOmitted =
          completed.getResult().getBody().isEmpty() && completed.getResult().getBodySize() > 0;
      return Record.newBuilder()
          .setState(state)
          .setResult(completed.getResult())
          .setLastError(completed.getError())
          .setResultOmitted(isOmitted);
    }
  }

  private static RecordAddress keyOf(RecordAddress address) {
    return address.getNamespace().isEmpty()
        ? address.toBuilder().setNamespace("default").build()
        : address;
  }

  synchronized void clear() {
    records.clear();
    planned.clear();
    advancedMs = 0;
    notifyAll();
  }

  /** Moves the clock, and expires results and records. */
  synchronized void advance(long milliseconds) {
    advancedMs += milliseconds;
    records.values().removeIf(kept -> advancedMs - kept.retainedFrom >= kept.expiresAfterMs());
    for (Kept kept : records.values()) {
      int size = kept.completed.getResult().getBody().size();
      if (size > 0 && advancedMs - kept.retainedFrom >= kept.retentionMs()) {
        CompleteRequest.Builder expired = kept.completed.toBuilder();
        expired.getResultBuilder().clearBody().setBodySize(size);
        kept.completed = expired.build();
      }
    }
    notifyAll();
  }

  synchronized Crash plan(Crash crash) {
    planned.add(crash);
    return crash;
  }

  /** Ends every attempt. Each record gets a new token, because {@code ask} completes with it. */
  private void crash() {
    crashedToken = token;
    for (Kept kept : records.values()) {
      kept.attempt = kept.attempt.toBuilder().setFencingToken(++token).build();
      kept.crash = null;
      if (kept.state == Record.State.IN_PROGRESS && kept.leftMs() > 0) {
        kept.last(0);
      }
    }
    notifyAll();
  }

  /** Has the code of a closed client, which is not retried. The reason ends {@code retryFor}. */
  private static StatusRuntimeException crashError() {
    return StatusProto.toStatusRuntimeException(
        com.google.rpc.Status.newBuilder()
            .setCode(Code.FAILED_PRECONDITION_VALUE)
            .setMessage("crashAfterEffect simulated a crash")
            .addDetails(Any.pack(ErrorInfo.newBuilder().setReason("SIMULATED_CRASH").build()))
            .build());
  }

  private static long orDefault(long given, long fallback) {
    return given == 0 ? fallback : given;
  }

  /** Waits as long as it is asked to while another attempt runs. */
  synchronized BeginResponse begin(BeginRequest request) {
    if (request.hasOrdering()) {
      String reason = "InMemory does not support ordered calls: test them with a sidecar";
      throw Status.FAILED_PRECONDITION.withDescription(reason).asRuntimeException();
    }
    if (request.getResumeOnly()) {
      return findOwnAttempt(request);
    }
    long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(request.getWaitMs());
    while (true) {
      BeginResponse response = decide(request);
      long leftMs = TimeUnit.NANOSECONDS.toMillis(until - System.nanoTime());
      if (response.getOutcome() != BeginResponse.Outcome.IN_PROGRESS || leftMs <= 0) {
        return response;
      }
      try {
        wait(Math.min(leftMs, response.getRetryAfterMs()));
      } catch (InterruptedException e) {
        throw Status.CANCELLED.asRuntimeException();
      }
    }
  }

  private BeginResponse findOwnAttempt(BeginRequest request) {
    Kept found = records.get(keyOf(request.getAddress()));
    boolean isOwn =
        found != null
            && found.state == Record.State.IN_PROGRESS
            && found.attempt.getAttemptId().equals(request.getAttemptId());
    return isOwn
        ? unresolved(found, found.state).toBuilder().setOwnAttempt(true).build()
        : answer(BeginResponse.Outcome.UNRESOLVED).build();
  }

  private static boolean isExhausted(BeginRequest request, Kept found) {
    return request.getMaxAttempts() > 0 && found.attempt.getNumber() >= request.getMaxAttempts();
  }

  private BeginResponse decide(BeginRequest request) {
    Kept found = records.computeIfAbsent(keyOf(request.getAddress()), address -> new Kept());
    if (found.begun == null) {
      return start(request, found);
    }
    Fingerprint before = found.begun.getFingerprint();
    boolean isCompared = found.begun.hasFingerprint() && request.hasFingerprint();
    if (isCompared && !before.equals(request.getFingerprint())) {
      return answer(BeginResponse.Outcome.MISMATCH).build();
    }
    long retryAfterMs = Math.max(found.leftMs(), 1);
    boolean isOver = found.leftMs() <= 0;
    return switch (found.state) {
      case RETRYABLE -> retry(request, found);
      case IN_PROGRESS -> {
        if (isOver) {
          yield afterCrash(request, found);
        }
        if (found.attempt.getAttemptId().equals(request.getAttemptId())) {
          Attempt again = found.attempt.toBuilder().setResumed(true).build();
          yield answer(BeginResponse.Outcome.STARTED).setAttempt(again).build();
        }
        yield answer(BeginResponse.Outcome.IN_PROGRESS).setRetryAfterMs(retryAfterMs).build();
      }
      case DEAD_LETTERED -> unresolved(found, found.state);
      default -> replay(request, found);
    };
  }

  /** Restarts the 90 days of a step or an inner call, at most once a week. */
  private BeginResponse replay(BeginRequest request, Kept found) {
    boolean isStep = STEP_OPERATION.matcher(request.getAddress().getOperation()).lookingAt();
    long ageMs = advancedMs - found.retainedFrom;
    boolean isDue = ageMs >= TimeUnit.DAYS.toMillis(7) && ageMs < INNER_RESULT_MS;
    if ((isStep || request.hasParent()) && isDue && found.retentionMs() == INNER_RESULT_MS) {
      found.retainedFrom = advancedMs;
    }
    return answer(BeginResponse.Outcome.REPLAY).setRecord(found.toRecord()).build();
  }

  private BeginResponse afterCrash(BeginRequest request, Kept found) {
    BeginRequest.LapsePolicy hold = BeginRequest.LapsePolicy.HOLD;
    found.crash = null; // The next Complete may be that of ask.
    boolean holds = found.begun.getLapsePolicy() == hold || request.getLapsePolicy() == hold;
    if (!holds || isExhausted(request, found)) {
      return retry(request, found);
    }
    return unresolved(found, Record.State.UNKNOWN);
  }

  private BeginResponse retry(BeginRequest request, Kept found) {
    long now = System.currentTimeMillis() + advancedMs;
    boolean isLate = now - found.createdAt > orDefault(request.getRetryWindowMs(), RETRY_WINDOW_MS);
    if ((isLate && found.attempt.getNumber() > 0) || isExhausted(request, found)) {
      found.last(0);
      found.state = Record.State.DEAD_LETTERED;
      found.deadLetteredAt = now;
      return unresolved(found, found.state);
    }
    long leftMs = found.leftMs();
    return leftMs <= 0
        ? start(request, found)
        : answer(BeginResponse.Outcome.BACKING_OFF).setRetryAfterMs(leftMs).build();
  }

  private static Timestamp timestampOf(long ms) {
    return Timestamp.newBuilder()
        .setSeconds(ms / 1000)
        .setNanos((int) (ms % 1000) * 1_000_000)
        .build();
  }

  private static BeginResponse unresolved(Kept found, Record.State state) {
    Record.Builder record = found.toRecord().setState(state);
    if (state == Record.State.DEAD_LETTERED) {
      record.setCreatedAt(timestampOf(found.createdAt));
      record.setUpdatedAt(timestampOf(found.deadLetteredAt));
    }
    record.setAttempts(found.attempt.getNumber()).setFencingToken(found.attempt.getFencingToken());
    if (found.attempt.hasCheckpoint()) {
      record.setCheckpoint(found.attempt.getCheckpoint());
    }
    return answer(BeginResponse.Outcome.UNRESOLVED).setRecord(record).build();
  }

  private BeginResponse start(BeginRequest request, Kept kept) {
    boolean isTakeover = kept.state == Record.State.IN_PROGRESS;
    long leaseMs = orDefault(request.getLeaseMs(), LEASE_MS);
    kept.attempt =
        kept.attempt.toBuilder()
            .setNumber(kept.attempt.getNumber() + 1)
            .setAttemptId(request.getAttemptId())
            .setFencingToken(++token)
            .setLeaseMs(leaseMs)
            .setTakeover(isTakeover)
            .setMaybeExecuted(isTakeover || kept.attempt.getMaybeExecuted())
            .build();
    // A record keeps the fingerprint of the Begin that created it.
    boolean isNew = kept.begun == null || !kept.begun.hasFingerprint();
    kept.begun =
        isNew ? request : request.toBuilder().setFingerprint(kept.begun.getFingerprint()).build();
    kept.state = Record.State.IN_PROGRESS;
    kept.last(leaseMs);
    String operation = request.getAddress().getOperation();
    kept.crash = planned.stream().filter(one -> one.matches(operation)).findFirst().orElse(null);
    planned.remove(kept.crash);
    return answer(BeginResponse.Outcome.STARTED).setAttempt(kept.attempt).build();
  }

  private static BeginResponse.Builder answer(BeginResponse.Outcome outcome) {
    return BeginResponse.newBuilder().setOutcome(outcome).setSidecarVersion(CLIENT_VERSION);
  }

  synchronized CompleteResponse complete(CompleteRequest request) {
    Kept own = running(request.getAddress(), request.getFencingToken());
    if (own != null && own.crash != null) {
      own.crash.markHappened();
      crash();
    }
    if (request.getFencingToken() <= crashedToken) {
      throw crashError();
    }
    Kept found = records.get(keyOf(request.getAddress()));
    CompleteResponse.Builder response = CompleteResponse.newBuilder();
    if (found == null) {
      return response.setOutcome(CompleteResponse.Outcome.NOT_FOUND).build();
    }
    if (found.attempt.getFencingToken() != request.getFencingToken()) {
      return response.setOutcome(CompleteResponse.Outcome.FENCED).build();
    }
    boolean isLateResult =
        found.state == Record.State.DEAD_LETTERED
            && request.getKind() != CompleteRequest.Kind.RETRYABLE;
    if (found.state != Record.State.IN_PROGRESS && !isLateResult) {
      response.setResultDiffers(!found.completed.getResult().equals(request.getResult()));
      return response.setOutcome(CompleteResponse.Outcome.ALREADY_STORED).build();
    }
    found.completed = request;
    found.state =
        switch (request.getKind()) {
          case SUCCEEDED -> Record.State.SUCCEEDED;
          case FAILED -> Record.State.FAILED;
          default -> Record.State.RETRYABLE;
        };
    found.last(request.getRetryAfterMs());
    notifyAll();
    return response.setOutcome(CompleteResponse.Outcome.STORED).build();
  }

  /** The record of an attempt that runs; null where it has ended, or is not the current one. */
  private Kept running(RecordAddress address, long fencingToken) {
    Kept found = records.get(keyOf(address));
    boolean isRunning =
        found != null
            && found.state == Record.State.IN_PROGRESS
            && found.attempt.getFencingToken() == fencingToken;
    return isRunning ? found : null;
  }

  synchronized GetResponse get(GetRequest request) {
    Kept found = records.get(keyOf(request.getAddress()));
    return found == null
        ? GetResponse.getDefaultInstance()
        : GetResponse.newBuilder().setFound(true).setRecord(found.toRecord()).build();
  }

  synchronized RenewResponse renew(RenewRequest request) {
    Kept found = running(request.getAddress(), request.getFencingToken());
    if (found == null) {
      return RenewResponse.newBuilder().setOutcome(RenewResponse.Outcome.FENCED).build();
    }
    long leaseMs = request.getEndLease() ? 0 : found.extendedMs(request.getLeaseMs());
    found.last(leaseMs);
    notifyAll();
    RenewResponse.Builder response = RenewResponse.newBuilder().setLeaseMs(leaseMs);
    return response.setOutcome(RenewResponse.Outcome.RENEWED).build();
  }

  synchronized CheckpointResponse checkpoint(CheckpointRequest request) {
    Kept found = running(request.getAddress(), request.getFencingToken());
    CheckpointResponse.Builder response = CheckpointResponse.newBuilder();
    if (found == null) {
      return response.setOutcome(CheckpointResponse.Outcome.FENCED).build();
    }
    if (request.getName().startsWith(CAUSE_PREFIX)
        && found.attempt.hasCheckpoint()
        && !found.attempt.getCheckpoint().getName().startsWith(CAUSE_PREFIX)) {
      return response.setOutcome(CheckpointResponse.Outcome.STALE).build();
    }
    Checkpoint.Builder saved = Checkpoint.newBuilder().setName(request.getName());
    saved.setData(request.getData()).setStep(request.getStep());
    found.attempt = found.attempt.toBuilder().setCheckpoint(saved).build();
    found.last(found.extendedMs(request.getLeaseMs()));
    return response.setOutcome(CheckpointResponse.Outcome.SAVED).build();
  }

  synchronized ReleaseResponse release(ReleaseRequest request) {
    Kept found = running(request.getAddress(), request.getFencingToken());
    ReleaseResponse.Builder response = ReleaseResponse.newBuilder();
    if (found == null) {
      return response.setOutcome(ReleaseResponse.Outcome.FENCED).build();
    }
    found.state = Record.State.RETRYABLE;
    // A released attempt does not count.
    found.attempt = found.attempt.toBuilder().setNumber(found.attempt.getNumber() - 1).build();
    found.last(0);
    notifyAll();
    return response.setOutcome(ReleaseResponse.Outcome.RELEASED).build();
  }
}
