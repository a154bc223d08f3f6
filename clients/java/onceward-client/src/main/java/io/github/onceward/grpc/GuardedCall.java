package io.github.onceward.grpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.Result;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.function.Function;

/** One call of a guarded method. Its handler runs, if at all, when the request has come whole. */
final class GuardedCall<Q, A> extends ServerCall.Listener<Q> {
  /**
   * The longest idempotency key, in bytes: what a record's key may have, 512, without the scope
   * before it.
   */
  private static final int KEY_MAX = 479;

  private final Onceward client;
  private final GuardedMethod<Q> method;
  private final Function<Metadata, String> scope;
  private final Incoming<Q, A> incoming;
  private Q request;

  /** A call as gRPC hands it in. */
  record Incoming<Q, A>(ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> handler) {}

  GuardedCall(
      Onceward client,
      GuardedMethod<Q> method,
      Function<Metadata, String> scope,
      Incoming<Q, A> incoming) {
    this.client = client;
    this.method = method;
    this.scope = scope;
    this.incoming = incoming;
  }

  @Override
  public void onMessage(Q message) {
    request = message;
  }

  @Override
  public void onHalfClose() {
    Answer<A> answer;
    try {
      answer = answer();
    } catch (RuntimeException e) {
      answer =
          Answer.of(Status.INTERNAL.withDescription("the idempotency check failed").withCause(e));
    }
    if (!incoming.call().isCancelled()) {
      answer.send(incoming.call());
    }
  }

  private Answer<A> answer() {
    String key = request == null ? null : method.key().apply(request);
    String owner = scope.apply(incoming.headers());
    if (key == null || key.isEmpty() || owner == null || owner.isEmpty()) {
      return refused("the call needs an idempotency key and must identify its user");
    }
    int length = key.getBytes(StandardCharsets.UTF_8).length;
    if (length > KEY_MAX) {
      return refused(
          "the idempotency key has %d bytes, and may have %d: use a hash of it"
              .formatted(length, KEY_MAX));
    }
    String operation = incoming.call().getMethodDescriptor().getFullMethodName();
    Once<Result> once = client.once(operation, ownerOf(owner) + ":" + key, Result.class).detached();
    once.fingerprint(bytesOf(request));
    method.options().accept(once, request);
    HandlerRun<Q, A> run = new HandlerRun<>(incoming, request);
    Result stored = null;
    try {
      stored = once.run(attempt -> run.run(attempt, method));
    } catch (OncewardNotRunException e) {
      // Once the handler has run, this can only say that the effect's row is another request's.
      if (!run.hasRun() || e.outcome() == Outcome.MISMATCH) {
        return Answer.refusal(e);
      }
    } catch (OncewardException | HandlerRun.HeldException e) {
      // Whether or not it was stored: the handler has done what it says.
      // The exception is a success whose transaction did not commit.
      boolean isUncommitted = e.getClass() == OncewardException.class;
      if (!run.hasRun() || isUncommitted && run.answer().status().isOk()) {
        throw e;
      }
    }
    return run.hasRun()
        ? run.answer()
        : Answer.replay(stored, incoming.call().getMethodDescriptor());
  }

  private static <A> Answer<A> refused(String text) {
    return Answer.of(Status.INVALID_ARGUMENT.withDescription(text));
  }

  /** Half of a hash, since whose it is may be said by a credential. */
  private static String ownerOf(String scope) {
    try {
      byte[] digest =
          MessageDigest.getInstance("SHA-256").digest(scope.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(Arrays.copyOf(digest, digest.length / 2));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }

  /** The request as it is sent, its fields and the entries of its maps in order. */
  private byte[] bytesOf(Q message) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      if (message instanceof MessageLite protobuf) {
        CodedOutputStream output = CodedOutputStream.newInstance(bytes);
        output.useDeterministicSerialization();
        protobuf.writeTo(output);
        output.flush();
      } else {
        incoming.call().getMethodDescriptor().streamRequest(message).transferTo(bytes);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }
}
