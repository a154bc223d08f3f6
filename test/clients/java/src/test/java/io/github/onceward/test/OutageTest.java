package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.Any;
import com.google.rpc.RetryInfo;
import com.onceward.v1.GetRequest;
import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.Record;
import com.onceward.v1.RecordAddress;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.github.onceward.FatalException;
import io.github.onceward.Handling;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.github.onceward.Verdict;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An outage that outlasts the lease and the caller's patience leaves no key unresolved. */
class OutageTest extends ClientTestBase {
  private final ManagedChannel channel =
      ManagedChannelBuilder.forTarget(System.getenv("ONCEWARD_ADDRESS")).usePlaintext().build();
  private final Onceward client =
      Onceward.builder()
          .channel(ClientInterceptors.intercept(channel, new Outage()))
          .leaseTime(Duration.ofSeconds(1))
          .build();

  /** Calls that do not reach the store, and calls that do but whose response is lost. */
  private volatile Predicate<SessionRequest> isDropped = request -> false;

  private volatile Predicate<SessionResponse> isLost = response -> false;

  /** A delay beyond the call's timeout makes the caller give up immediately. */
  private volatile int retryDelaySeconds = 60;

  private final class Outage implements ClientInterceptor {
    @Override
    @SuppressWarnings("unchecked")
    public <Q, A> ClientCall<Q, A> interceptCall(
        MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void sendMessage(Q message) {
          if (message instanceof SessionRequest request && isDropped.test(request)) {
            // The sidecar rejects a call without content, and that becomes the outage's error.
            message = (Q) request.toBuilder().clearCall().build();
          }
          super.sendMessage(message);
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
          super.start(
              new SimpleForwardingClientCallListener<>(listener) {
                @Override
                public void onMessage(A message) {
                  if (message instanceof SessionResponse response
                      && (response.hasError() || isLost.test(response))) {
                    message = (A) unavailable(response);
                  }
                  super.onMessage(message);
                }
              },
              headers);
        }
      };
    }
  }

  private SessionResponse unavailable(SessionResponse response) {
    RetryInfo.Builder delay = RetryInfo.newBuilder();
    delay.getRetryDelayBuilder().setSeconds(retryDelaySeconds);
    SessionResponse.Builder failed =
        SessionResponse.newBuilder().setCorrelationId(response.getCorrelationId());
    failed
        .getErrorBuilder()
        .setCode(Status.Code.UNAVAILABLE.value())
        .addDetails(Any.pack(delay.build()));
    return failed.build();
  }

  @AfterEach
  void close() {
    client.close();
    channel.shutdownNow();
  }

  private Once<String> charge() {
    return client.once(id, "order", String.class);
  }

  private void awaitState(Record.State state) throws Exception {
    RecordAddress address = RecordAddress.newBuilder().setOperation(id).setKey("order").build();
    GetRequest get = GetRequest.newBuilder().setAddress(address).build();
    var sidecar = IdempotencyServiceGrpc.newBlockingStub(channel);
    await(() -> sidecar.get(get).getRecord().getState() == state);
  }

  private void endAfterTheLease() throws Exception {
    awaitState(Record.State.UNKNOWN);
    isDropped = request -> false;
    isLost = response -> false;
  }

  @Test
  void aBeginWhoseResponseWasLostIsReleased() throws Exception {
    isLost = SessionResponse::hasBegin;
    notRun(Outcome.NO_ANSWER, () -> charge().run(attempt -> "too early"));
    endAfterTheLease();
    awaitState(Record.State.RETRYABLE);
    assertEquals("attempt 1", charge().run(attempt -> "attempt " + attempt.number()));
  }

  @Test
  void aBeginThatIsRetriedAfterItsLeaseRuns() {
    retryDelaySeconds = 2;
    CompletableFuture<Void> first = new CompletableFuture<>();
    isLost = response -> first.complete(null);
    assertEquals("attempt 1", charge().run(attempt -> "attempt " + attempt.number()));
  }

  @Test
  void aResultIsStoredAfterTheOutage() throws Exception {
    isDropped = SessionRequest::hasComplete;
    assertThrows(OncewardNotStoredException.class, () -> charge().run(attempt -> "receipt"));
    endAfterTheLease();
    awaitState(Record.State.SUCCEEDED);
    assertEquals("receipt", charge().run(attempt -> "a second charge"));
  }

  /** Drops every Complete until the first attempt's lease has lapsed. */
  private void expectHandled(Verdict.Outcome outcome, int begins, RuntimeException firstError)
      throws Exception {
    Set<String> attemptIds = ConcurrentHashMap.newKeySet();
    AtomicBoolean hasLapsed = new AtomicBoolean();
    isDropped =
        request -> {
          if (request.hasBegin()) {
            attemptIds.add(request.getBegin().getAttemptId());
          }
          return request.hasComplete() && !hasLapsed.get();
        };
    Handling handling = client.handle(id, "order").retryFor(Duration.ofMinutes(2));
    var verdict =
        CompletableFuture.supplyAsync(() ->
            handling.run(attempt -> {
              if (firstError != null && !hasLapsed.get()) {
                throw firstError;
              }
            }));
    awaitState(Record.State.UNKNOWN);
    hasLapsed.set(true);
    assertEquals(outcome, verdict.get().outcome());
    assertEquals(begins, attemptIds.size());
  }

  @Test
  void aConsumerDoesNotBeginAgainAfterASuccess() throws Exception {
    expectHandled(Verdict.Outcome.DONE, 1, null);
  }

  @Test
  void aConsumerDoesNotBeginAgainAfterAFatalError() throws Exception {
    expectHandled(Verdict.Outcome.FAILED, 1, new FatalException("declined"));
  }

  @Test
  void aConsumerReportsARetryableErrorBeforeItBeginsAgain() throws Exception {
    expectHandled(
        Verdict.Outcome.DONE, 2, new RetryableException("busy", null, Duration.ofMillis(1)));
  }

  /** The second try is the first in the background, and either succeeds or fails. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void closeStoresAResultWhoseBackgroundTryIsRunning(int failingTries) {
    CompletableFuture<Void> running = new CompletableFuture<>();
    CompletableFuture<Void> closed = new CompletableFuture<>();
    AtomicInteger tries = new AtomicInteger();
    isDropped =
        request -> {
          if (request.hasComplete() && tries.incrementAndGet() == 2) {
            running.complete(null);
            closed.completeOnTimeout(null, 100, TimeUnit.MILLISECONDS).join();
          }
          return request.hasComplete() && tries.get() <= failingTries;
        };
    assertThrows(OncewardNotStoredException.class, () -> charge().run(attempt -> "receipt"));
    running.join();
    client.close();
    closed.complete(null);
    assertEquals(0, warnings.stream().filter(text -> text.contains("outcome of 1 keys")).count());
    assertEquals(Optional.of("receipt"), once().peek());
  }

  /** Repeated, because every client must report its own keys. */
  @RepeatedTest(2)
  void closeTriesOnceMoreAndReportsWhatIsLeft() {
    isDropped = SessionRequest::hasComplete;
    assertThrows(OncewardNotStoredException.class, () -> charge().run(attempt -> "receipt"));
    client.close();
    client.close();
    assertEquals(1, warnings.stream().filter(text -> text.contains("outcome of 1 keys")).count());
    assertEquals(Optional.empty(), once().peek());
  }
}
