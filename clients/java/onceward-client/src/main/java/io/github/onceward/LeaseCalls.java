package io.github.onceward;

import com.onceward.v1.AcquireRequest;
import com.onceward.v1.AcquireResponse;
import com.onceward.v1.LeaseServiceGrpc;
import com.onceward.v1.LeaseServiceReleaseRequest;
import com.onceward.v1.LeaseServiceReleaseResponse;
import com.onceward.v1.LeaseServiceRenewRequest;
import com.onceward.v1.LeaseServiceRenewResponse;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/** Makes the calls of LeaseService, each by itself. */
final class LeaseCalls {
  private final Channel channel;
  private final String traceparent;

  LeaseCalls(Channel channel, String traceparent) {
    this.channel = channel;
    this.traceparent = traceparent;
  }

  CompletableFuture<AcquireResponse> acquire(AcquireRequest request) {
    Duration timeout = Calls.CALL_TIMEOUT.plusMillis(request.getWaitMs());
    return call(timeout, (stub, observer) -> stub.acquire(request, observer));
  }

  CompletableFuture<LeaseServiceRenewResponse> renew(
      LeaseServiceRenewRequest request, Duration timeout) {
    return call(timeout, (stub, observer) -> stub.renew(request, observer));
  }

  /** Gives a lease back. Without an answer it runs out. */
  CompletableFuture<LeaseServiceReleaseResponse> release(
      AcquireRequest asked, AcquireResponse acquired) {
    LeaseServiceReleaseRequest request =
        LeaseServiceReleaseRequest.newBuilder()
            .setNamespace(asked.getNamespace())
            .setResource(asked.getResource())
            .setLeaseId(acquired.getLeaseId())
            .setFencingToken(acquired.getFencingToken())
            .build();
    Supplier<CompletableFuture<LeaseServiceReleaseResponse>> send =
        () -> call(Calls.CALL_TIMEOUT, (stub, observer) -> stub.release(request, observer));
    return send.get()
        .exceptionallyCompose(error ->
            Statuses.isRotated(error) ? send.get() : CompletableFuture.failedFuture(error));
  }

  /** Asks once more for a lease that may have been taken for nobody, and releases it. */
  CompletableFuture<?> giveUp(AcquireRequest asked) {
    return acquire(asked)
        .thenCompose(response ->
            response.getOutcome() == AcquireResponse.Outcome.ACQUIRED
                ? release(asked, response)
                : CompletableFuture.completedFuture(null));
  }

  private <T> CompletableFuture<T> call(
      Duration timeout, BiConsumer<LeaseServiceGrpc.LeaseServiceStub, StreamObserver<T>> method) {
    CompletableFuture<T> answer = new CompletableFuture<>();
    LeaseServiceGrpc.LeaseServiceStub stub =
        SingleCall.traced(LeaseServiceGrpc.newStub(channel), traceparent)
            .withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
    Context.ROOT.run(() -> method.accept(stub, new FutureObserver<>(answer::complete, answer)));
    return answer;
  }
}
