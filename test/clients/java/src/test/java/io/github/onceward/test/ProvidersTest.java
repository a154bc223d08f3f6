package io.github.onceward.test;

import static io.github.onceward.test.GrpcCall.CHARGE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.StringValue;
import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.RetryableException;
import io.github.onceward.grpc.GuardedMethod;
import io.github.onceward.grpc.OnceInterceptor;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Failures of the services that a handler depends on. */
class ProvidersTest extends ClientTestBase {
  private final List<Runnable> cleanups = new ArrayList<>();
  private final AtomicInteger charges = new AtomicInteger();

  @AfterEach
  void stop() {
    cleanups.forEach(Runnable::run);
  }

  private static ServerServiceDefinition serviceOf(Supplier<Throwable> handler) {
    ServerCalls.UnaryMethod<StringValue, StringValue> method =
        (request, observer) -> observer.onError(handler.get());
    return ServerServiceDefinition.builder("conformance.Charges")
        .addMethod(CHARGE, ServerCalls.asyncUnaryCall(method))
        .build();
  }

  private ManagedChannel serve(Supplier<Throwable> handler, ServerInterceptor... interceptors)
      throws IOException {
    return serve(ServerInterceptors.intercept(serviceOf(handler), interceptors));
  }

  /** Uses HTTP/2, because the in-process transport sends no content type. */
  private ManagedChannel serve(ServerServiceDefinition service) throws IOException {
    Server server =
        NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
            .addService(service)
            .build()
            .start();
    ManagedChannel channel =
        NettyChannelBuilder.forAddress(server.getListenSockets().get(0)).usePlaintext().build();
    cleanups.addAll(List.of(channel::shutdownNow, server::shutdownNow));
    return channel;
  }

  private static StatusRuntimeException call(ManagedChannel channel) {
    StringValue key = StringValue.of("key");
    return assertThrows(
        StatusRuntimeException.class,
        () -> ClientCalls.blockingUnaryCall(channel, CHARGE, CallOptions.DEFAULT, key));
  }

  @ParameterizedTest
  @CsvSource({
    "true, RESOURCE_EXHAUSTED, HOLD, ABORTED, 1",
    "true, UNAUTHENTICATED, STORE, ABORTED, 1",
    "true, ABORTED, HOLD, ABORTED, 1",
    "true, RESOURCE_EXHAUSTED, RETRY, RESOURCE_EXHAUSTED, 2",
    "true, NOT_FOUND, HOLD, ABORTED, 1",
    "false, RESOURCE_EXHAUSTED, HOLD, ABORTED, 1"
  })
  void anotherCallsCodeDoesNotMeanThatNothingHappened(
      boolean forwards, Status.Code code, GuardedMethod.Ambiguous mode, Status.Code retry, int runs)
      throws Exception {
    ManagedChannel provider = serve(() -> code.toStatus().asRuntimeException());
    GuardedMethod<StringValue> method =
        new GuardedMethod<StringValue>(
                StringValue::getValue, mode, (once, key) -> once.waitAtMost(Duration.ZERO))
            .retryOn(Status.Code.RESOURCE_EXHAUSTED);
    ManagedChannel shop =
        serve(
            () -> {
              charges.incrementAndGet();
              StatusRuntimeException error = call(provider);
              return forwards ? error : code.toStatus().withCause(error).asRuntimeException();
            },
            OnceInterceptor.builder(CLIENT, headers -> id).method(CHARGE, method).build());
    assertEquals(code, call(shop).getStatus().getCode());
    Thread.sleep(5); // Past the shortest backoff.
    assertEquals(List.of(retry, runs), List.of(call(shop).getStatus().getCode(), charges.get()));
  }

  @ParameterizedTest
  @CsvSource({"true, 1", "false, 2"})
  void theCauseOfAStatusDecidesIfItIsTheHandlersOwnMark(boolean isFatal, int runs)
      throws Exception {
    ManagedChannel shop =
        serve(
            () -> {
              charges.incrementAndGet();
              Exception mark = isFatal ? new FatalException("no") : new RetryableException("busy");
              return Status.RESOURCE_EXHAUSTED.withCause(mark).asRuntimeException();
            },
            OnceInterceptor.builder(CLIENT, headers -> id)
                .method(CHARGE, StringValue::getValue)
                .build());
    call(shop);
    Thread.sleep(5); // Past the shortest backoff.
    assertEquals(Status.Code.RESOURCE_EXHAUSTED, call(shop).getStatus().getCode());
    assertEquals(runs, charges.get());
    assertThrows(
        IllegalArgumentException.class,
        () -> new GuardedMethod<>(StringValue::getValue).retryOn(Status.Code.OK));
  }

  /** Rejects the first request that reaches it. */
  private static Filter rejecting(int status) {
    AtomicInteger requests = new AtomicInteger();
    return (request, response, chain) -> {
      if (requests.incrementAndGet() == 1) {
        ((HttpServletResponse) response).setStatus(status);
        return;
      }
      chain.doFilter(
          new HttpServletRequestWrapper((HttpServletRequest) request) {
            @Override
            public String getRemoteUser() {
              return "ada";
            }
          },
          response);
    };
  }

  @Test
  void aRejectionBeforeTheFilterNeedsNoOperatorAndAProviders429DoublesNothing() throws Exception {
    Onceward onceward = CLIENT;
    Filter rateLimiter = rejecting(429);
    Filter login = rejecting(401);
    Filter once = IdempotencyKeyFilter.builder(onceward, HttpServletRequest::getRemoteUser).build();
    List<Filter> filters = List.of(rateLimiter, login, once); // Register them in this order.
    var servlet = ServletTest.counting(charges, (request, response) -> response.setStatus(429));
    try (var server = new ServletServer(servlet, filters.toArray(Filter[]::new));
        HttpClient http = HttpClient.newHttpClient()) {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(server.address() + "/"))
              .header("Idempotency-Key", id)
              .POST(HttpRequest.BodyPublishers.noBody())
              .build();
      for (int status : List.of(429, 401, 429, 409)) {
        assertEquals(
            status, http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode());
      }
    }
    assertEquals(1, charges.get());
  }

  /** Rejects the first call that reaches it. */
  private static ServerInterceptor rejecting(Status status) {
    AtomicInteger calls = new AtomicInteger();
    return new ServerInterceptor() {
      @Override
      public <Q, A> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        if (calls.incrementAndGet() > 1) {
          return next.startCall(call, headers);
        }
        call.close(status, new Metadata());
        return new ServerCall.Listener<>() {};
      }
    };
  }

  @Test
  void aRejectionBeforeTheInterceptorNeedsNoOperatorAndAProvidersLimitDoublesNothing()
      throws Exception {
    ServerInterceptor rateLimiter = rejecting(Status.RESOURCE_EXHAUSTED);
    ServerInterceptor login = rejecting(Status.UNAUTHENTICATED);
    Function<Metadata, String> userOf = headers -> id;
    Function<StringValue, String> keyOf = StringValue::getValue;
    ServerServiceDefinition payments =
        serviceOf(() -> {
          charges.incrementAndGet();
          return Status.RESOURCE_EXHAUSTED.asRuntimeException();
        });
    try (Onceward onceward = Onceward.builder().waitAtMost(Duration.ZERO).build()) {
      var once = OnceInterceptor.builder(onceward, userOf).method(CHARGE, keyOf).build();
      var guarded = ServerInterceptors.interceptForward(payments, rateLimiter, login, once);
      ManagedChannel shop = serve(guarded);
      for (String code :
          "RESOURCE_EXHAUSTED UNAUTHENTICATED RESOURCE_EXHAUSTED ABORTED".split(" ")) {
        assertEquals(code, call(shop).getStatus().getCode().name());
      }
    }
    assertEquals(1, charges.get());
  }

  /** A response that the application builds. */
  record Reply(int status, List<String> headers, String request) {}

  @Test
  void onlyAReceivedErrorResponseIsNoResult() throws Exception {
    var forbidden = CompletableFuture.<Object>completedFuture(ScriptedEffect.receive(403));
    var call = CLIENT.once(id, "order", Object.class).runAsync(attempt -> forbidden);
    expectText("with status 403", assertThrows(CompletionException.class, call::join));
    expectNoRetry();
    Reply built = new Reply(403, List.of(), "refund");
    assertEquals(built, CLIENT.once(id, "built", Reply.class).run(attempt -> built));
  }

  @Test
  void theErrorForAResultThatCannotBeEncodedNamesPlainData() {
    List<Object> circular = new ArrayList<>();
    circular.add(circular);
    var refund = CLIENT.once(id, "refund", Object.class);
    expectText(
        "not stored: it cannot be encoded, so return plain data",
        assertThrows(OncewardNotStoredException.class, () -> refund.run(attempt -> circular)));
  }

  @Test
  void aFilterWarnsOnceIfNoSidecarIsAtItsAddress() throws Exception {
    ManagedChannel other = serve(AssertionError::new);
    var servlet = ServletTest.counting(charges, (request, response) -> {});
    try (Onceward client = Onceward.builder().channel(other).build();
        var server =
            new ServletServer(
                servlet, IdempotencyKeyFilter.builder(client, request -> id).build())) {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(server.address() + "/"))
              .header("Idempotency-Key", "key")
              .POST(HttpRequest.BodyPublishers.noBody())
              .build();
      HttpClient http = HttpClient.newHttpClient();
      for (int sent = 0; sent < 2; sent++) {
        assertEquals(503, http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode());
      }
    }
    var logged = warnings.stream().filter(text -> text.contains(other.authority())).toList();
    assertEquals(1, logged.size());
    expectText("UNIMPLEMENTED", logged);
  }
}
