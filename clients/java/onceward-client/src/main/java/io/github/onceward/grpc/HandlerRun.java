package io.github.onceward.grpc;

import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.Result;
import io.github.onceward.RetryableException;
import io.grpc.ForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** One run of a handler, whose answer waits until it is stored. */
final class HandlerRun<Q, A> {
  /** The pause after an error that asks for another call. */
  private static final Duration AT_ONCE = Duration.ofMillis(1);

  /** Only the trailers of an error that a client has received have this entry. */
  private static final Metadata.Key<String> CONTENT_TYPE =
      Metadata.Key.of("content-type", Metadata.ASCII_STRING_MARSHALLER);

  private static final String FORWARDED =
      "operation %s: the handler responded with the %s of another call's error, so %s. Catch that"
          + " error and choose the status, or throw RetryableException if nothing has happened, or"
          + " FatalException if it is permanent";

  /** Has at most two entries for each guarded method. */
  private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

  private final GuardedCall.Incoming<Q, A> incoming;
  private final Q request;
  private Answer<A> answer;

  HandlerRun(GuardedCall.Incoming<Q, A> incoming, Q request) {
    this.incoming = incoming;
    this.request = request;
  }

  boolean hasRun() {
    return answer != null;
  }

  Answer<A> answer() {
    return answer;
  }

  /** The effect: the handler, judged by its status. */
  Result run(Attempt attempt, GuardedMethod.Ambiguous ambiguous) {
    answer = Answer.of(Status.UNKNOWN);
    answer = handle();
    Status status = answer.status();
    String text = status.getCode() + ": " + status.getDescription();
    // The error of an inner call or a transaction that can still succeed must not be stored.
    boolean isPending = !status.isOk() && attempt.hasPendingCall();
    switch (status.getCode()) {
      case UNAUTHENTICATED, ABORTED, RESOURCE_EXHAUSTED -> {
        if (checkForwarded("its outcome is unknown")) {
          throwUnlessStored(ambiguous, text);
          throw new HeldException(answer.status());
        }
        throw new RetryableException(text, null, AT_ONCE);
      }
      case CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE, DATA_LOSS ->
          throwUnlessStored(ambiguous, text);
      default -> {
        if (isPending) {
          throwUnlessStored(ambiguous, text);
          throw new HeldException(answer.status());
        }
        checkForwarded("retries will get that response");
      }
    }
    return answer.toResult(incoming.call().getMethodDescriptor());
  }

  /** Whether the handler passed on another call's error, whose code describes only that call. */
  private boolean checkForwarded(String consequence) {
    if (answer.status().isOk() || !answer.trailers().containsKey(CONTENT_TYPE)) {
      return false;
    }
    String operation = incoming.call().getMethodDescriptor().getFullMethodName();
    if (WARNED.add(operation + " " + consequence)) {
      String message = FORWARDED.formatted(operation, answer.status().getCode(), consequence);
      System.getLogger("io.github.onceward").log(System.Logger.Level.WARNING, message);
    }
    return true;
  }

  private void throwUnlessStored(GuardedMethod.Ambiguous ambiguous, String text) {
    if (ambiguous == GuardedMethod.Ambiguous.RETRY) {
      throw new RetryableException(text, null, AT_ONCE);
    } else if (ambiguous == GuardedMethod.Ambiguous.HOLD) {
      throw new HeldException(answer.status());
    }
  }

  /** Runs the handler, and waits for its answer, which may come from another thread. */
  private Answer<A> handle() {
    CompletableFuture<Answer<A>> ended = new CompletableFuture<>();
    ServerCall.Listener<Q> listener =
        incoming.handler().startCall(new Recorded(incoming.call(), ended), incoming.headers());
    try {
      listener.onReady();
      listener.onMessage(request);
      listener.onHalfClose();
    } catch (RetryableException e) {
      throw e.withDefaultPause(AT_ONCE);
    } catch (FatalException e) {
      throw e;
    } catch (RuntimeException e) {
      return Answer.of(
          Status.UNKNOWN.withDescription("the handler threw an exception").withCause(e));
    }
    Answer<A> given = ended.join();
    listener.onComplete();
    return given;
  }

  /** The call as its handler sees it. */
  private final class Recorded extends ForwardingServerCall.SimpleForwardingServerCall<Q, A> {
    private final CompletableFuture<Answer<A>> ended;
    private Metadata headers = new Metadata();
    private A message;

    Recorded(ServerCall<Q, A> call, CompletableFuture<Answer<A>> ended) {
      super(call);
      this.ended = ended;
    }

    @Override
    public void request(int messages) {
      // The one that there is has come.
    }

    @Override
    public void sendHeaders(Metadata given) {
      headers = given;
    }

    @Override
    public void sendMessage(A given) {
      message = given;
    }

    @Override
    public void close(Status status, Metadata trailers) {
      ended.complete(new Answer<>(headers, message, status, trailers));
    }

    /** The handler goes on when its caller leaves. */
    @Override
    public boolean isCancelled() {
      return false;
    }
  }

  /** The handler has failed so that nobody knows what has happened. */
  static final class HeldException extends StatusRuntimeException {
    private static final long serialVersionUID = 1;

    HeldException(Status status) {
      super(status);
    }

    /** Hides the handler's exception, whose causes must not change the outcome. */
    @Override
    public synchronized Throwable getCause() {
      return null;
    }
  }
}
