package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.CheckpointRequest;
import com.onceward.v1.CheckpointResponse;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;

/** One attempt to run an effect. */
public final class Attempt {
  static final Context.Key<Attempt> CURRENT = Context.key("onceward.attempt");

  /** Marks a checkpoint that holds a cause instead of progress. Every client uses this prefix. */
  private static final String CAUSE_PREFIX = "onceward:cause ";

  private static final int CHECKPOINT_NAME_MAX = 256;

  private final Calls calls;
  final RecordAddress address;
  private final com.onceward.v1.Attempt given;
  private final String traceparent;
  private final boolean isRepeatable;
  final Transactions transactions;
  final Parts parts;
  final InnerCalls innerCalls = new InnerCalls(this);

  /** Set by {@link #saveCause}. */
  volatile boolean isAbandoned;

  /** The number of the last checkpoint. */
  private final AtomicLong step;

  private final CompletableFuture<Void> lost = new CompletableFuture<>();

  Attempt(
      Calls calls,
      RecordAddress address,
      com.onceward.v1.Attempt given,
      String traceparent,
      Settings settings) {
    this.calls = calls;
    this.address = address;
    this.given = given;
    this.traceparent = traceparent;
    this.isRepeatable = settings.isRepeatable();
    this.parts = new Parts(settings);
    this.transactions = new Transactions(settings, parts);
    this.step = new AtomicLong(given.getCheckpoint().getStep());
  }

  /**
   * Returns the attempt that the current thread is running, or null if there is none. Use it in a
   * handler behind one of the middlewares. Other threads see it only if the gRPC context is
   * propagated to them.
   */
  public static Attempt current() {
    return CURRENT.get();
  }

  /** 1 for the first attempt. */
  public int number() {
    return given.getNumber();
  }

  /**
   * Returns the fencing token, an unsigned number that increases with each attempt of the key. It
   * does not show whether the effect happened.
   */
  public long token() {
    return given.getFencingToken();
  }

  /**
   * Whether an earlier attempt was lost, so that the effect may have happened. Use {@link
   * #firstTime}, or query the target.
   *
   * <p>It does not cover a request that your HTTP client resends within this attempt, as {@code
   * HttpURLConnection} does after a connection reset.
   */
  public boolean maybeExecuted() {
    return given.getMaybeExecuted() || given.getTakeover();
  }

  /**
   * Whether the sidecar's store is unavailable and {@code fail_open} applies. Duplicates are then
   * not detected.
   */
  public boolean isUnguarded() {
    return given.getUnguarded();
  }

  /** Whether the call is {@link CallOptions#repeatable}: a retry runs after an unknown outcome. */
  public boolean isRepeatable() {
    return isRepeatable;
  }

  /**
   * Whether the exception can decide the outcome of an effect: it is a {@link RetryableException}
   * or a {@link FatalException}, and no inner call has thrown it. See also {@link #owns}.
   */
  public static boolean decidesOutcome(Throwable thrown) {
    return EndingException.of(thrown) != null;
  }

  /**
   * Whether the exception would decide this attempt's outcome. It must be a {@link
   * RetryableException} or a {@link FatalException} that did not come from another attempt or a
   * cancelled context, and that suppresses no other kind of exception.
   */
  public boolean owns(Throwable thrown) {
    return parts.ownMark(thrown) != null;
  }

  /** The last checkpoint of an earlier attempt, or null. */
  public Checkpoint reached() {
    com.onceward.v1.Checkpoint saved = given.getCheckpoint();
    return given.hasCheckpoint() && !saved.getName().startsWith(CAUSE_PREFIX)
        ? new Checkpoint(saved.getName(), saved.getData().toByteArray())
        : null;
  }

  /**
   * Whether work inside this attempt has not succeeded but still can: a {@code once} whose key is
   * backing off, for example, or a transaction that met a temporary database failure or could not
   * commit. A middleware must not store an error response then.
   */
  public boolean hasPendingCall() {
    return !parts.pendingCalls.isEmpty() || transactions.hasFailed();
  }

  /**
   * Reports that a transaction for {@link #onceIn} could not begin, commit or roll back, which sets
   * {@link #hasPendingCall}. It is for integrations that manage the transaction themselves.
   */
  public void transactionFailed() {
    transactions.noteFailed(Transactions.ANY_ROW);
  }

  /** Whether another attempt has taken over. If so, stop the effect if possible. */
  public boolean isLost() {
    return lost.isDone();
  }

  /**
   * Runs an action when another attempt takes over, such as {@code
   * Thread.currentThread()::interrupt}. It runs on a background thread, or immediately if the
   * attempt is already lost.
   */
  public void whenLost(Runnable action) {
    lost.thenRunAsync(action, isLost() ? Runnable::run : Calls.WORKERS);
  }

  void lose() {
    lost.complete(null);
  }

  /**
   * Saves progress, which the next attempt gets from {@link #reached}.
   *
   * @throws OncewardException if it was not saved, or another attempt has taken over: see {@link
   *     #isLost}
   */
  public void checkpoint(String name, byte[] data) {
    if (!isUnguarded()) {
      save(name, data, step.incrementAndGet());
    }
  }

  /**
   * Records for operators why the outcome is unknown. A middleware calls it before it abandons the
   * attempt. It is best effort, and saves nothing if the effect has a checkpoint. The cause must
   * not contain a secret.
   *
   * <p>If the effect then fails, its lease ends even without {@link CallOptions#repeatable}, so
   * that retries get {@link Outcome#UNRESOLVED} immediately.
   */
  public void saveCause(String cause) {
    isAbandoned = true;
    sendCause(cause, 0);
  }

  /** Saves the type as the cause, unless a middleware has saved one. The lease is not extended. */
  void saveErrorType(Throwable thrown) {
    if (!isAbandoned) {
      sendCause("effect failed with " + typeOf(thrown), Heartbeat.ENDING_LEASE_MS);
    }
  }

  /** Skips this client's wrappers. All gRPC errors have one type, so their code replaces it. */
  private static String typeOf(Throwable thrown) {
    if (thrown instanceof StatusRuntimeException failure) {
      Status status = failure.getStatus();
      boolean wraps = status.getCode() == Status.Code.UNKNOWN && status.getCause() != null;
      return wraps ? typeOf(status.getCause()) : status.getCode().name();
    }
    return thrown instanceof EffectException
        ? typeOf(thrown.getCause())
        : thrown.getClass().getName();
  }

  private void sendCause(String cause, long leaseMs) {
    if (step.get() > 0 || isUnguarded() || isLost()) {
      return;
    }
    String name = (CAUSE_PREFIX + cause).replaceAll("[^ -~]", "?");
    CheckpointRequest.Builder checkpoint = CheckpointRequest.newBuilder();
    checkpoint.setAddress(address).setFencingToken(token()).setLeaseMs(leaseMs);
    checkpoint.setName(name.substring(0, Math.min(name.length(), CHECKPOINT_NAME_MAX)));
    SessionRequest call = SessionRequest.newBuilder().setCheckpoint(checkpoint).build();
    try {
      Caller.awaitAnyway(
          calls.transport.ask(call, traceparent, Heartbeat.END_TIMEOUT, Heartbeat.END_TIMEOUT));
    } catch (ExecutionException ignored) {
      // The outcome is unknown with or without its cause.
    }
  }

  private void save(String name, byte[] data, long number) {
    CheckpointRequest.Builder checkpoint = CheckpointRequest.newBuilder();
    checkpoint.setAddress(address).setFencingToken(token()).setName(name).setStep(number);
    checkpoint.setData(data == null ? ByteString.EMPTY : ByteString.copyFrom(data));
    SessionRequest call = SessionRequest.newBuilder().setCheckpoint(checkpoint).build();
    CheckpointResponse response;
    try {
      CompletableFuture<SessionResponse> answer =
          calls.transport.ask(call, traceparent, Calls.CALL_TIMEOUT, Calls.CALL_TIMEOUT);
      response = new Caller().await(answer).getCheckpoint();
    } catch (ExecutionException e) {
      throw new OncewardException(
          "the checkpoint was not saved: " + Statuses.reasonOf(e.getCause()), e.getCause());
    } catch (Caller.LeftException e) {
      throw new OncewardException(
          "the checkpoint may not have been saved: " + e.getMessage(), e.getCause());
    }
    switch (response.getOutcome()) {
      case SAVED, STALE -> {}
      default -> {
        lose();
        throw new OncewardException(
            "another attempt has taken over: " + response.getOutcome(), null);
      }
    }
  }

  /**
   * Returns a key that is unique to one part of this effect, and equal in all its attempts. Pass it
   * to a provider as the idempotency key, or to an inner {@code once}. Give each call its own part:
   * calls that share a key get the first result.
   */
  public String downstreamKey(String... part) {
    String key = downstreamKeyOf(address, part);
    innerCalls.add(key);
    return key;
  }

  static String downstreamKeyOf(RecordAddress address, String... part) {
    List<String> texts = new ArrayList<>();
    texts.add(address.getNamespace().isEmpty() ? "default" : address.getNamespace());
    texts.addAll(List.of(address.getOperation(), address.getStream(), address.getKey()));
    texts.addAll(List.of(part));
    List<byte[]> encoded =
        texts.stream().map(text -> text.getBytes(StandardCharsets.UTF_8)).toList();
    ByteBuffer all =
        ByteBuffer.allocate(encoded.stream().mapToInt(bytes -> Integer.BYTES + bytes.length).sum());
    encoded.forEach(bytes -> all.putInt(bytes.length).put(bytes));
    return HexFormat.of().formatHex(Completion.sha256(all.array()));
  }

  /**
   * Returns true if the effect has not happened yet, and records in the transaction that it now
   * has. Call it first in the transaction, and skip the effect if it returns false. A second
   * attempt waits for the transaction of the first.
   *
   * <p>It writes a row to the table of {@link Onceward#SCHEMA}, which commits or rolls back with
   * the effect. If the parts of an effect can each have happened separately, name them.
   *
   * @throws OncewardException if that fails: roll the transaction back. Under {@link
   *     CallOptions#repeatable} it is a {@link RetryableException}
   */
  public boolean firstTime(Connection tx, String... part) {
    return transactions.firstTime(tx, downstreamKeyOf(address, part));
  }

  /**
   * Runs the effect in the caller's transaction unless it has already happened, and stores its
   * result in the effect's row. If it has happened, returns the stored result, so a value such as a
   * receipt number survives a crash. Roll the transaction back if this throws. A Spring transaction
   * can then no longer commit.
   */
  public <T, X extends Exception> T onceIn(
      Connection tx, Class<T> type, TxEffect<T, X> effect, String... part) throws X {
    return transactions.onceIn(tx, type, effect, downstreamKeyOf(address, part));
  }

  /** Like {@link #onceIn(Connection, Class, TxEffect, String...)}, for a generic result type. */
  public <T, X extends Exception> T onceIn(
      Connection tx, Type type, TxEffect<T, X> effect, String... part) throws X {
    return transactions.onceIn(tx, type, effect, downstreamKeyOf(address, part));
  }

  /**
   * Like {@link #onceIn(Connection, Class, TxEffect, String...)}, for an effect without a result.
   */
  public <X extends Exception> void onceIn(Connection tx, TxWork<X> effect, String... part)
      throws X {
    TxEffect<Void, X> returning =
        connection -> {
          effect.run(connection);
          return null;
        };
    transactions.onceIn(tx, Void.class, returning, downstreamKeyOf(address, part));
  }

  /**
   * Inserts the effect's row in the caller's transaction, or finds it. It is for integrations that
   * cannot pass the effect to {@link #onceIn(Connection, Type, TxEffect, String...)} as a callback.
   */
  public <T> OpenRow<T> openRow(Connection tx, Type type, String... part) {
    return transactions.open(tx, type, downstreamKeyOf(address, part));
  }

  /**
   * Runs the effect in a new transaction, together with a row that stores its result. If an earlier
   * attempt has committed that row, returns the stored result instead. Spring's {@code
   * JdbcTemplate} joins the transaction.
   *
   * <p>With {@link CallOptions#repeatable} any failure is thrown as a {@link RetryableException};
   * without it the outcome is unknown. After a {@link FatalException} only the row is written, and
   * no attempt runs the effect again. A rollback does not undo work outside the transaction: see
   * {@link #ambiguousFromHere}.
   */
  public <T> T inTx(DataSource database, Class<T> type, TxEffect<T, ?> effect, String... part) {
    return transactions.inTx(database, type, effect, downstreamKeyOf(address, part));
  }

  /** Like {@link #inTx(DataSource, Class, TxEffect, String...)}, for an effect without a result. */
  public void inTx(DataSource database, TxWork<?> effect, String... part) {
    TxEffect<Void, Exception> returning =
        connection -> {
          effect.run(connection);
          return null;
        };
    transactions.inTx(database, Void.class, returning, downstreamKeyOf(address, part));
  }

  /**
   * Makes any later exception leave the outcome unknown, even if the transaction is rolled back.
   * Call it just before an action that a rollback cannot undo, such as a provider's charge. An
   * explicit {@link RetryableException} or {@link FatalException} still applies.
   */
  public void ambiguousFromHere() {
    transactions.ambiguousFromHere();
  }
}
