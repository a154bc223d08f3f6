package io.github.onceward;

import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** A call that is made by itself, outside of any stream. */
final class SingleCall {
  static final Metadata.Key<String> TRACEPARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  private SingleCall() {}

  static CompletableFuture<SessionResponse> make(
      Channel channel, SessionRequest request, String traceparent, long timeoutNanos) {
    IdempotencyServiceGrpc.IdempotencyServiceStub stub =
        traced(IdempotencyServiceGrpc.newStub(channel), traceparent)
            .withDeadlineAfter(timeoutNanos, TimeUnit.NANOSECONDS);
    CompletableFuture<SessionResponse> answer = new CompletableFuture<>();
    SessionResponse.Builder response = SessionResponse.newBuilder();
    // The caller may leave, the call goes on.
    Context.ROOT.run(() -> {
      switch (request.getCallCase()) {
        case BEGIN -> stub.begin(request.getBegin(), into(answer, response::setBegin));
        case COMPLETE -> stub.complete(request.getComplete(), into(answer, response::setComplete));
        case RENEW -> stub.renew(request.getRenew(), into(answer, response::setRenew));
        case CHECKPOINT ->
            stub.checkpoint(request.getCheckpoint(), into(answer, response::setCheckpoint));
        case GET -> stub.get(request.getGet(), into(answer, response::setGet));
        case RELEASE -> stub.release(request.getRelease(), into(answer, response::setRelease));
        default -> throw new IllegalArgumentException("unsupported call: " + request.getCallCase());
      }
    });
    return answer;
  }

  static <S extends io.grpc.stub.AbstractStub<S>> S traced(S stub, String traceparent) {
    if (traceparent.isEmpty()) {
      return stub;
    }
    Metadata headers = new Metadata();
    headers.put(TRACEPARENT, traceparent);
    return stub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  private static <T> StreamObserver<T> into(
      CompletableFuture<SessionResponse> answer, Function<T, SessionResponse.Builder> set) {
    return new FutureObserver<>(message -> answer.complete(set.apply(message).build()), answer);
  }
}
