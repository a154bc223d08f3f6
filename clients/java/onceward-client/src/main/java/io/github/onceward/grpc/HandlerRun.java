package io.github.onceward.grpc;

import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.OncewardException;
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

/** One run of a handler, whose answer waits until it is stored. */
final class HandlerRun<Q, A> {
  /** The pause after an error that asks for another call. */
  private static final Duration AT_ONCE = Duration.ofMillis(1);

  /** Only the trailers of an error that a client has received have this entry. */
  private static final Metadata.Key<String> CONTENT_TYPE =
      Metadata.Key.of("content-type", Metadata.ASCII_STRING_MARSHALLER);

  /** They invite a retry, so they cannot be stored. They do not prove that nothing has happened. */
  private static final Set<Status.Code> TEMPORARY =
      Set.of(Status.Code.UNAUTHENTICATED, Status.Code.ABORTED, Status.Code.RESOURCE_EXHAUSTED);

  /** The equivalent of a 5xx. */
  private static final Set<Status.Code> AMBIGUOUS =
      Set.of(
          Status.Code.CANCELLED,
          Status.Code.UNKNOWN,
          Status.Code.DEADLINE_EXCEEDED,
          Status.Code.INTERNAL,
          Status.Code.UNAVAILABLE,
          Status.Code.DATA_LOSS);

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
  Result run(Attempt attempt, GuardedMethod<Q> method) {
    answer = Answer.of(Status.UNKNOWN);
    answer = handle(attempt);
    Throwable cause = answer.status().getCause();
    if (!answer.status().isOk() && !(cause instanceof FatalException && attempt.owns(cause))) {
      throwUnlessStored(attempt, method);
    }
    return answer.toResult(incoming.call().getMethodDescriptor());
  }

  private void throwUnlessStored(Attempt attempt, GuardedMethod<Q> method) {
    Status status = answer.status();
    Throwable cause = status.getCause();
    if (cause instanceof RetryableException retryable && attempt.owns(cause)) {
      throw retryable.withDefaultPause(AT_ONCE);
    }
    boolean isCopied = isCopied();
    boolean isListed = method.retryOn().contains(status.getCode());
    boolean isAmbiguous = AMBIGUOUS.contains(status.getCode());
    // A doubtful error is never stored. That includes the error of an inner call or a transaction
    // that can still succeed.
    boolean isDoubtful =
        isCopied
            || isListed
            || TEMPORARY.contains(status.getCode())
            || Attempt.decidesOutcome(cause)
            || !isAmbiguous && attempt.hasPendingCall();
    if (isListed && !isCopied && !(cause instanceof OncewardException)
        || (isAmbiguous || isDoubtful) && method.ambiguous() == GuardedMethod.Ambiguous.RETRY) {
      throw new RetryableException(
          status.getCode() + ": " + status.getDescription(), null, AT_ONCE);
    }
    if (isDoubtful || isAmbiguous && method.ambiguous() == GuardedMethod.Ambiguous.HOLD) {
      throw new HeldException(status);
    }
  }

  /** Whether the code is that of another call's error, and so describes only that call. */
  private boolean isCopied() {
    Throwable cause = answer.status().getCause();
    Metadata received = cause == null ? null : Status.trailersFromThrowable(cause);
    return answer.trailers().containsKey(CONTENT_TYPE)
        || received != null
            && received.containsKey(CONTENT_TYPE)
            && Status.fromThrowable(cause).getCode() == answer.status().getCode();
  }

  /** Runs the handler, and waits for its answer, which may come from another thread. */
  private Answer<A> handle(Attempt attempt) {
    CompletableFuture<Answer<A>> ended = new CompletableFuture<>();
    ServerCall.Listener<Q> listener =
        incoming.handler().startCall(new Recorded(incoming.call(), ended), incoming.headers());
    try {
      listener.onReady();
      listener.onMessage(request);
      listener.onHalfClose();
    } catch (RetryableException e) {
      throw attempt.owns(e) ? e.withDefaultPause(AT_ONCE) : e;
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
