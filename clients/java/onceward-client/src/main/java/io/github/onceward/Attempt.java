package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.CheckpointRequest;
import com.onceward.v1.CheckpointResponse;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Context;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;

/** One try at an effect. */
public final class Attempt {
  static final Context.Key<Attempt> CURRENT = Context.key("onceward.attempt");

  /** Marks a checkpoint that is no recovery point, in every language. */
  private static final String CAUSE_PREFIX = "onceward:cause ";

  private static final int CHECKPOINT_NAME_MAX = 256;

  private final Calls calls;
  private final RecordAddress address;
  private final com.onceward.v1.Attempt given;
  private final String traceparent;
  final Transactions transactions;
  final Set<RecordAddress> pendingCalls = ConcurrentHashMap.newKeySet();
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
    this.transactions = new Transactions(settings);
    this.step = new AtomicLong(given.getCheckpoint().getStep());
  }

  /**
   * The attempt that the current thread runs, such as that of a handler behind one of the
   * middlewares; null where there is none. Other threads have it where the gRPC context is handed
   * to them.
   */
  public static Attempt current() {
    return CURRENT.get();
  }

  /** 1 for the first attempt. */
  public int number() {
    return given.getNumber();
  }

  /**
   * Rises with each attempt of the key, as an unsigned number. It says who is newer, not whether
   * the effect has happened.
   */
  public long token() {
    return given.getFencingToken();
  }

  /**
   * Whether an earlier attempt has crashed or was lost, so that the effect may have happened:
   * {@link #firstTime} knows, or the target has to be asked.
   */
  public boolean maybeExecuted() {
    return given.getMaybeExecuted() || given.getTakeover();
  }

  /** Whether the sidecar's store cannot answer, and the namespace runs effects all the same. */
  public boolean isUnguarded() {
    return given.getUnguarded();
  }

  /** Where an earlier attempt had got to; null where it had saved nothing. */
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
    return !pendingCalls.isEmpty() || transactions.hasFailed();
  }

  /**
   * Reports that a transaction for {@link #onceIn} could not begin, commit or roll back, which sets
   * {@link #hasPendingCall}. It is for integrations that manage the transaction themselves.
   */
  public void transactionFailed() {
    transactions.noteFailed(Transactions.ANY_ROW);
  }

  /** Whether another attempt has taken over, so that this one had better stop. */
  public boolean isLost() {
    return lost.isDone();
  }

  /**
   * Runs an action when another attempt takes over, such as {@code
   * Thread.currentThread()::interrupt}. It runs on a background thread, or at once where the
   * attempt is lost already.
   */
  public void whenLost(Runnable action) {
    lost.thenRunAsync(action, isLost() ? Runnable::run : Calls.WORKERS);
  }

  void lose() {
    lost.complete(null);
  }

  /**
   * Saves where the effect has got to, for the attempt that comes after a crash.
   *
   * @throws OncewardException if it was not saved, or that attempt runs already: see {@link
   *     #isLost}
   */
  public void checkpoint(String name, byte[] data) {
    if (!isUnguarded()) {
      save(name, data, step.incrementAndGet());
    }
  }

  /**
   * Tells operators why the outcome is unknown. A middleware calls it before it gives up the
   * attempt. It is best effort, and saves nothing if the effect has a checkpoint. The cause must
   * not contain a secret.
   */
  public void saveCause(String cause) {
    if (step.get() > 0 || isUnguarded() || isLost()) {
      return;
    }
    String name = (CAUSE_PREFIX + cause).replaceAll("[^ -~]", "?");
    try {
      save(name.substring(0, Math.min(name.length(), CHECKPOINT_NAME_MAX)), null, 0);
    } catch (OncewardException ignored) {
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
   * The same for every attempt of the effect, and for no other: give it to a provider as its
   * idempotency key. Name the parts of an effect that calls several.
   */
  public String downstreamKey(String... part) {
    return downstreamKeyOf(address, part);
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
   * Whether the effect has not happened yet. Notes in the transaction that it has: both are
   * committed or neither. Ask first of all in the transaction, and where the answer is false, leave
   * the effect out. A second attempt waits for the transaction of the first.
   *
   * <p>It writes a row into the table of {@link Onceward#SCHEMA}. Name the parts of an effect that
   * happen in one transaction but may each have happened before.
   *
   * @throws OncewardException if that fails: roll the transaction back. Under {@link
   *     CallOptions#repeatable} it is a {@link RetryableException}
   */
  public boolean firstTime(Connection tx, String... part) {
    return transactions.firstTime(tx, downstreamKey(part));
  }

  /**
   * Runs the effect in a transaction of the caller's if it has not happened yet, and keeps what it
   * returns beside it. If it has, returns what was kept: the number of a receipt survives a crash.
   * Roll the transaction back if this throws. A Spring transaction can then no longer commit.
   */
  public <T, X extends Exception> T onceIn(
      Connection tx, Class<T> type, TxEffect<T, X> effect, String... part) throws X {
    return transactions.onceIn(tx, type, effect, downstreamKey(part));
  }

  /** The same for a generic type. */
  public <T, X extends Exception> T onceIn(
      Connection tx, Type type, TxEffect<T, X> effect, String... part) throws X {
    return transactions.onceIn(tx, type, effect, downstreamKey(part));
  }

  /** The same for an effect that returns nothing. */
  public <X extends Exception> void onceIn(Connection tx, TxWork<X> effect, String... part)
      throws X {
    TxEffect<Void, X> returning =
        connection -> {
          effect.run(connection);
          return null;
        };
    transactions.onceIn(tx, Void.class, returning, downstreamKey(part));
  }

  /**
   * Runs the effect in a transaction of its own if it has not happened yet, and returns what it
   * returned then. The transaction is committed or rolled back as a whole, and the row in it says
   * whether it was. With {@link CallOptions#repeatable} any failure is thrown as a {@link
   * RetryableException}; without it the outcome is unknown. After a {@link FatalException} only the
   * row is written, and no attempt runs the effect again. Spring's {@code JdbcTemplate} joins the
   * transaction.
   *
   * <p>That is said of the transaction alone: see {@link #ambiguousFromHere}.
   */
  public <T> T inTx(DataSource database, Class<T> type, TxEffect<T, ?> effect, String... part) {
    return transactions.inTx(database, type, effect, downstreamKey(part));
  }

  /** The same for an effect that returns nothing. */
  public void inTx(DataSource database, TxWork<?> effect, String... part) {
    TxEffect<Void, Exception> returning =
        connection -> {
          effect.run(connection);
          return null;
        };
    transactions.inTx(database, Void.class, returning, downstreamKey(part));
  }

  /**
   * Says that from here on an exception means that nobody knows whether the effect has happened,
   * even where its transaction is undone. Say it right before what no rollback undoes, such as a
   * provider's charge. What the effect itself says by a {@link RetryableException} or a {@link
   * FatalException} still holds.
   */
  public void ambiguousFromHere() {
    transactions.ambiguousFromHere();
  }
}
