package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.CompleteRequest;
import com.onceward.v1.CompleteResponse;
import com.onceward.v1.Result;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * Records how an effect ended. It goes on whatever becomes of the caller: nobody else may run the
 * effect.
 */
final class Completion {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Calls calls;
  private final String traceparent;

  Completion(Calls calls, String traceparent) {
    this.calls = calls;
    this.traceparent = traceparent;
  }

  /**
   * Retries a Complete until it gets a response.
   *
   * @throws ExecutionException if it is rejected, or got no response for 30 s. In the second case
   *     the retries continue in the background
   */
  CompleteResponse store(CompleteRequest request) throws ExecutionException {
    CompletableFuture<CompleteResponse> stored =
        ask(request, System.nanoTime() + TIMEOUT.toNanos())
            .whenComplete((response, error) -> {
              if (error != null && Backlog.isTransient(error)) {
                calls.backlog.add(
                    () -> ask(request, System.nanoTime() + Calls.CALL_TIMEOUT.toNanos()),
                    request.getSerializedSize());
              }
            });
    return Caller.awaitAnyway(calls.beforeClose(stored));
  }

  /** One more short try after {@link #store} has timed out. */
  CompleteResponse storeAgain(CompleteRequest request) throws ExecutionException {
    return Caller.awaitAnyway(ask(request, System.nanoTime() + Calls.CALL_TIMEOUT.toNanos()));
  }

  /**
   * After a refusal for good it says less of the result: a proxy may find the message too long, and
   * that nobody runs the effect again matters more.
   */
  private CompletableFuture<CompleteResponse> ask(CompleteRequest request, long until) {
    SessionRequest call = SessionRequest.newBuilder().setComplete(request).build();
    Duration left = Duration.ofNanos(Math.max(until - System.nanoTime(), 1));
    return calls
        .transport
        .ask(call, traceparent, left, Calls.CALL_TIMEOUT)
        .thenApply(SessionResponse::getComplete)
        .exceptionallyCompose(error ->
            Statuses.isRetryableStatus(error) || Statuses.isRejection(error) || !request.hasResult()
                ? CompletableFuture.failedFuture(error)
                : ask(withLess(request), until));
  }

  /** The same request without the body, then without any result. */
  private static CompleteRequest withLess(CompleteRequest request) {
    ByteString body = request.getResult().getBody();
    if (body.isEmpty()) {
      return request.toBuilder().clearResult().build();
    }
    Result.Builder result = request.getResult().toBuilder().clearBody().setBodySize(body.size());
    return request.toBuilder()
        .setResult(result.setBodySha256(ByteString.copyFrom(sha256(body.toByteArray()))))
        .build();
  }

  static byte[] sha256(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }

  /** Why later callers do not see the result; null where they do. */
  static Outcome problemOf(CompleteResponse response) {
    return switch (response.getOutcome()) {
      case STORED, SUPERSEDED -> null;
      case ALREADY_STORED -> response.getResultDiffers() ? Outcome.DIFFERS : null;
      case FENCED -> Outcome.FENCED;
      case NOT_FOUND -> Outcome.NOT_FOUND;
      default -> Outcome.UNKNOWN;
    };
  }
}
