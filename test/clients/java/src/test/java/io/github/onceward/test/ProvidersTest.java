package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.StringValue;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.grpc.GuardedMethod;
import io.github.onceward.grpc.OnceInterceptor;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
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

  /** Uses HTTP/2, because the in-process transport sends no content type. */
  private ManagedChannel serve(Supplier<Throwable> handler, ServerInterceptor... interceptors)
      throws IOException {
    ServerCalls.UnaryMethod<StringValue, StringValue> method =
        (request, observer) -> observer.onError(handler.get());
    ServerServiceDefinition service =
        ServerServiceDefinition.builder("conformance.Charges")
            .addMethod(GrpcCall.CHARGE, ServerCalls.asyncUnaryCall(method))
            .build();
    Server server =
        NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
            .addService(ServerInterceptors.intercept(service, interceptors))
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
        () -> ClientCalls.blockingUnaryCall(channel, GrpcCall.CHARGE, CallOptions.DEFAULT, key));
  }

  @ParameterizedTest
  @CsvSource({
    "true, RESOURCE_EXHAUSTED, HOLD, ABORTED, 1",
    "true, UNAUTHENTICATED, STORE, ABORTED, 1",
    "true, ABORTED, HOLD, ABORTED, 1",
    "true, RESOURCE_EXHAUSTED, RETRY, RESOURCE_EXHAUSTED, 2",
    "true, NOT_FOUND, HOLD, NOT_FOUND, 1",
    "false, RESOURCE_EXHAUSTED, HOLD, RESOURCE_EXHAUSTED, 2"
  })
  void anotherCallsCodeDoesNotMeanThatNothingHappened(
      boolean forwards, Status.Code code, GuardedMethod.Ambiguous mode, Status.Code retry, int runs)
      throws Exception {
    ManagedChannel provider = serve(() -> code.toStatus().asRuntimeException());
    GuardedMethod<StringValue> method =
        new GuardedMethod<>(
            StringValue::getValue, mode, (once, key) -> once.waitAtMost(Duration.ZERO));
    ManagedChannel shop =
        serve(
            () -> {
              charges.incrementAndGet();
              StatusRuntimeException error = call(provider);
              return forwards ? error : code.toStatus().withCause(error).asRuntimeException();
            },
            OnceInterceptor.builder(CLIENT, headers -> id).method(GrpcCall.CHARGE, method).build());
    assertEquals(code, call(shop).getStatus().getCode());
    Thread.sleep(5); // Past the shortest backoff.
    assertEquals(List.of(retry, runs), List.of(call(shop).getStatus().getCode(), charges.get()));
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
