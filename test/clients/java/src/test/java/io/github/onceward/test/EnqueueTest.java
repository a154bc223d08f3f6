package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.Enqueued;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Events on their way from the client through a sidecar's inbox to a target. */
class EnqueueTest extends ClientTestBase {
  private final AtomicInteger calls = new AtomicInteger();
  private final ManagedChannel channel =
      Grpc.newChannelBuilder(
              System.getenv("TEST_INBOX_ADDRESS"), InsecureChannelCredentials.create())
          .intercept(
              new ClientInterceptor() {
                @Override
                public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                  calls.incrementAndGet();
                  return next.newCall(method, options);
                }
              })
          .build();
  private final Onceward client = Onceward.builder().channel(channel).build();

  record Order(String id, int cents) {}

  @AfterEach
  void close() {
    client.close();
    channel.shutdownNow();
  }

  /** The content type and body of this test's deliveries. */
  private List<String> received() throws Exception {
    try (InputStream in = URI.create(System.getenv("TEST_INBOX_TARGET")).toURL().openStream()) {
      String lines = new String(in.readAllBytes(), StandardCharsets.UTF_8);
      return lines.lines().filter(line -> line.contains(id)).map(l -> l.replace(id, "ID")).toList();
    }
  }

  @Test
  void eachKindOfBodyReachesTheTarget() throws Exception {
    client.enqueue("orders", id + 1, new Order(id, 100));
    client.enqueue("orders", id + 2, id + " 5 €");
    client.enqueue("orders", id + 3, id.getBytes(StandardCharsets.UTF_8));
    client.enqueue("orders", id + 4, id + ",4", options -> options.contentType("text/csv"));
    await(() -> received().size() == 4);
    assertEquals(
        Set.of(
            "application/json {\"id\":\"ID\",\"cents\":100}",
            "text/plain; charset=utf-8 ID 5 €",
            "application/octet-stream ID",
            "text/csv ID,4"),
        Set.copyOf(received()));
  }

  @Test
  void theSameBodyIsADuplicateAndAnotherOneAMismatch() {
    Enqueued first = client.enqueue("orders", id, new Order(id, 100));
    assertFalse(first.isDuplicate());
    assertEquals(
        new Enqueued(first.eventId(), true), client.enqueue("orders", id, new Order(id, 100)));
    expectText(
        "different body",
        notRun(Outcome.MISMATCH, () -> client.enqueue("orders", id, new Order(id, 999))));
  }

  @Test
  void aStreamIsDeliveredInSequence() throws Exception {
    try (Onceward books = Onceward.builder().channel(channel).namespace("books").build()) {
      books.enqueue("ledger", "b", id + " 2", options -> options.stream(id).sequence(2));
    }
    client.enqueue("ledger", "a", id + " 1", o -> o.namespace("books").stream(id).sequence(1));
    await(() -> received().size() == 2);
    assertEquals(
        List.of("text/plain; charset=utf-8 ID 1", "text/plain; charset=utf-8 ID 2"), received());
  }

  @Test
  void anInvalidCallNamesItsProblems() {
    assertEquals(
        "enqueue failed: the key is null; sequence is -1, but must not be negative; the body is null",
        notRun(Outcome.REFUSED, () -> client.enqueue("orders", null, null, o -> o.sequence(-1))));
    expectText("topic", notRun(Outcome.REFUSED, () -> client.enqueue("ordres", id, "")));
    expectText("JSON", notRun(Outcome.REFUSED, () -> client.enqueue("orders", id, Double.NaN)));
    expectText(
        "wrote null", notRun(Outcome.REFUSED, () -> client.enqueue("orders", id, new Object() {})));
    notRun(Outcome.REFUSED, () -> client.enqueue("orders", id, new byte[5 << 20]));
  }

  @Test
  void aFullBacklogFailsWithoutRetriesAndSaysWhenToRetry() {
    client.enqueue("small", "first", "");
    OncewardNotRunException full =
        assertThrows(OncewardNotRunException.class, () -> client.enqueue("small", id, ""));
    assertEquals(Outcome.NO_ANSWER, full.outcome());
    assertFalse(full.retryAfter().isZero());
    expectText("backlog", full.getMessage());
    assertEquals(2, calls.get());
  }
}
