package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.onceward.v1.GetRequest;
import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.RecordAddress;
import io.github.onceward.Attempt;
import io.github.onceward.JsonCodec;
import io.github.onceward.Onceward;
import io.github.onceward.RetryableException;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What a service has already: its connection, its JSON library, its traces, its gRPC context. */
class SurroundingsTest {
  private static final String ADDRESS = System.getenv("ONCEWARD_ADDRESS");
  private static final ManagedChannel CHANNEL =
      Grpc.newChannelBuilder(ADDRESS, InsecureChannelCredentials.create()).build();

  @AfterAll
  static void close() {
    CHANNEL.shutdownNow();
  }

  /** What both versions of Jackson write without a module. */
  record Receipt(String order, List<Long> cents) {}

  static List<JsonCodec> codecs() {
    return List.of(
        JsonCodec.jackson(new com.fasterxml.jackson.databind.ObjectMapper()),
        JsonCodec.jackson(new tools.jackson.databind.ObjectMapper()));
  }

  @ParameterizedTest
  @MethodSource("codecs")
  void resultsAreWrittenByTheJacksonOfTheService(JsonCodec codec) {
    String key = Servers.keyOf("jackson " + codec);
    Receipt receipt = new Receipt("17", List.of(9_007_199_254_740_993L));
    try (Onceward client = Onceward.builder().channel(CHANNEL).json(codec).build()) {
      client.once("charge", key, Receipt.class).fingerprint(receipt).run(attempt -> receipt);
      Receipt replayed =
          client.once("charge", key, Receipt.class).fingerprint(receipt).run(attempt -> null);
      assertEquals(receipt, replayed);
    }
    assertFalse(CHANNEL.isShutdown());
  }

  @Test
  void theTraceOfTheFirstAttemptIsKept() {
    String key = Servers.keyOf("trace");
    String traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    try (Onceward client =
        Onceward.builder().channel(CHANNEL).traceparent(() -> traceparent).build()) {
      client.once("charge", key, Void.class).run(attempt -> null);
    }
    assertEquals(traceparent.substring(0, 35), traceparentOf(key).substring(0, 35));
  }

  private static String traceparentOf(String key) {
    GetRequest request =
        GetRequest.newBuilder()
            .setAddress(RecordAddress.newBuilder().setOperation("charge").setKey(key))
            .build();
    return IdempotencyServiceGrpc.newBlockingStub(CHANNEL)
        .get(request)
        .getRecord()
        .getTraceparent();
  }

  @Test
  void theCurrentOpenTelemetrySpanReachesTheSidecar() {
    String key = Servers.keyOf("span");
    try (SdkTracerProvider tracing =
            SdkTracerProvider.builder()
                .addSpanProcessor(SimpleSpanProcessor.create(SpanExporter.composite()))
                .build();
        Onceward client = Onceward.builder().channel(CHANNEL).openTelemetry().build()) {
      Span span = tracing.get("shop").spanBuilder("pay").startSpan();
      Runnable pay = () -> client.once("charge", key, Void.class).run(attempt -> null);
      io.opentelemetry.context.Context.root().with(span).wrap(pay).run();
      assertEquals(span.getSpanContext().getTraceId(), traceparentOf(key).split("-")[1]);
      client.once("charge", key + " untraced", Void.class).run(attempt -> null);
      assertEquals("", traceparentOf(key + " untraced"));
    }
  }

  @Test
  void aDetachedEffectGoesOnWhenItsGrpcCallIsCancelled() {
    AtomicReference<Attempt> seen = new AtomicReference<>();
    try (Onceward client = Onceward.builder().channel(CHANNEL).build();
        Context.CancellableContext call = Context.current().withCancellation()) {
      call.run(() ->
          client
              .once("charge", Servers.keyOf("detached"), Void.class)
              .detached()
              .run(attempt -> {
                call.cancel(null);
                assertFalse(Context.current().isCancelled());
                seen.set(Attempt.current());
                assertSame(attempt, seen.get());
                return null;
              }));
    }
    assertNull(Attempt.current());
  }

  @Test
  void theNextAttemptIsToldWhereTheLastOneHadGotTo() throws InterruptedException {
    String key = Servers.keyOf("checkpoint");
    byte[] data = "seat 17".getBytes(StandardCharsets.UTF_8);
    try (Onceward client = Onceward.builder().channel(CHANNEL).build()) {
      assertThrows(
          RetryableException.class,
          () ->
              client
                  .once("book", key, Void.class)
                  .run(attempt -> {
                    assertNull(attempt.reached());
                    attempt.checkpoint("reserved", data);
                    throw new RetryableException("died", null, Duration.ofMillis(1));
                  }));
      Thread.sleep(100);
      client
          .once("book", key, Void.class)
          .run(attempt -> {
            assertEquals("reserved", attempt.reached().name());
            assertArrayEquals(data, attempt.reached().data());
            assertEquals(2, attempt.number());
            return null;
          });
    }
  }
}
