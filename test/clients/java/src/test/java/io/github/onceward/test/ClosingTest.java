package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.Any;
import com.google.protobuf.Duration;
import com.google.rpc.RetryInfo;
import com.onceward.v1.Attempt;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.Outcome;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What becomes of callers whose client is closed. */
class ClosingTest {
  /** A sidecar that starts every attempt, and asks whoever completes one to come back later. */
  private static final class Busy extends IdempotencyServiceGrpc.IdempotencyServiceImplBase {
    private final CountDownLatch completed = new CountDownLatch(1);

    @Override
    public StreamObserver<SessionRequest> session(StreamObserver<SessionResponse> answers) {
      return new StreamObserver<>() {
        @Override
        public void onNext(SessionRequest request) {
          SessionResponse.Builder answer =
              SessionResponse.newBuilder().setCorrelationId(request.getCorrelationId());
          if (request.hasBegin()) {
            answer.setBegin(
                BeginResponse.newBuilder()
                    .setOutcome(BeginResponse.Outcome.STARTED)
                    .setSidecarVersion("99.0.0")
                    .setAttempt(Attempt.newBuilder().setFencingToken(7).setLeaseMs(30_000)));
          } else {
            Duration later = Duration.newBuilder().setSeconds(20).build();
            answer
                .getErrorBuilder()
                .setCode(Status.Code.UNAVAILABLE.value())
                .addDetails(Any.pack(RetryInfo.newBuilder().setRetryDelay(later).build()));
            completed.countDown();
          }
          answers.onNext(answer.build());
        }

        @Override
        public void onError(Throwable error) {}

        @Override
        public void onCompleted() {
          answers.onCompleted();
        }
      };
    }
  }

  @Test
  void whoeverStoresAResultIsToldThatItIsNotStored() throws Exception {
    Busy busy = new Busy();
    Server server = InProcessServerBuilder.forName("busy").addService(busy).build().start();
    ManagedChannel channel = InProcessChannelBuilder.forName("busy").build();
    try {
      Onceward onceward = Onceward.builder().channel(channel).build();
      CompletableFuture<String> charged =
          CompletableFuture.supplyAsync(
              () -> onceward.once("charge", "1", String.class).run(attempt -> "receipt"));
      busy.completed.await();
      onceward.close();
      ExecutionException ended =
          assertThrows(ExecutionException.class, () -> charged.get(10, TimeUnit.SECONDS));
      OncewardNotStoredException told =
          assertInstanceOf(OncewardNotStoredException.class, ended.getCause());
      assertEquals(Outcome.NO_ANSWER, told.outcome());
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }
}
