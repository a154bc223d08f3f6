package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.EffectException;
import io.github.onceward.Lease;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.grpc.Context;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** What callers are told, and what becomes of them. */
class CallersTest {
  private static final Onceward CLIENT = Onceward.builder().build();

  @AfterAll
  static void close() {
    CLIENT.close();
  }

  private static String messageOf(
      Class<? extends Throwable> type, org.junit.jupiter.api.function.Executable call) {
    return assertThrows(type, call).getMessage();
  }

  @Test
  void anAddressWithoutASidecarIsNamed() {
    Onceward.Builder silent =
        Onceward.builder().address("127.0.0.1:1").startTimeout(Duration.ofMillis(200));
    String message = messageOf(OncewardException.class, silent::build);
    assertTrue(
        message.startsWith(
            "cannot reach the sidecar at 127.0.0.1:1: start one with `onceward serve`"),
        message);
    assertTrue(message.contains("refused"), message);
  }

  @Test
  void anAddressOfHttpIsCorrected() {
    String message =
        messageOf(
            OncewardException.class, Onceward.builder().address("http://127.0.0.1:7600/")::build);
    assertEquals(
        "the sidecar uses gRPC: change the address http://127.0.0.1:7600/ to 127.0.0.1:7600",
        message);
  }

  @Test
  void everythingThatIsWrongWithACallIsSaidAtOnce() {
    String message =
        messageOf(
            OncewardNotRunException.class,
            () ->
                CLIENT
                    .once("charge", "k".repeat(513), String.class)
                    .leaseTime(Duration.ZERO)
                    .fingerprint(1.5)
                    .run(attempt -> "ran"));
    assertTrue(
        message.contains("the key has 513 bytes, but the limit is 512: use a hash of it"), message);
    assertTrue(message.contains("leaseTime is 0 ms, but must be at least 1 ms"), message);
    assertTrue(message.contains("1.5 is a fraction"), message);
  }

  @Test
  void aDeadlineShorterThanAnotherCallersLeaseIsNamed() throws Exception {
    String key = Servers.keyOf("deadline");
    CountDownLatch begun = new CountDownLatch(1);
    CountDownLatch end = new CountDownLatch(1);
    CompletableFuture<String> first =
        CompletableFuture.supplyAsync(() ->
            CLIENT
                .once("charge", key, String.class)
                .run(attempt -> {
                  begun.countDown();
                  awaitQuietly(end);
                  return "first";
                }));
    begun.await();
    ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();
    try (Context.CancellableContext late =
        Context.current().withDeadlineAfter(2, TimeUnit.SECONDS, clock)) {
      OncewardNotRunException thrown =
          assertThrows(
              OncewardNotRunException.class,
              () ->
                  late.call(
                      () -> CLIENT.once("charge", key, String.class).run(attempt -> "second")));
      assertEquals(Outcome.IN_PROGRESS, thrown.outcome());
      assertTrue(
          thrown.getMessage().contains("the deadline of the gRPC call is shorter"),
          thrown.getMessage());
    } finally {
      clock.shutdownNow();
      end.countDown();
    }
    assertEquals("first", first.get());
  }

  /** An amount that has a fraction one day. */
  record Order(String id, List<Double> amounts) {}

  @Test
  void anAmountWithFractionsIsRefusedAtTheFirstCall() {
    Order order = new Order("17", List.of(10.0));
    String message =
        messageOf(
            OncewardNotRunException.class,
            () ->
                CLIENT
                    .once("charge", Servers.keyOf("amount"), String.class)
                    .fingerprint(order)
                    .run(attempt -> "ran"));
    assertTrue(message.contains("Order.amounts is a fraction"), message);
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void whatAnInnerEffectSaysHoldsForItAlone() {
    String key = Servers.keyOf("inner");
    EffectException thrown =
        assertThrows(
            EffectException.class,
            () ->
                CLIENT
                    .once("outer", key, String.class)
                    .leaseTime(Duration.ofMillis(100))
                    .run(outer ->
                        CLIENT
                            .once("inner", key, String.class)
                            .run(inner -> {
                              throw new RetryableException("the mail server is busy");
                            })));
    assertEquals("the mail server is busy", thrown.getMessage());
    OncewardNotRunException held =
        assertThrows(
            OncewardNotRunException.class,
            () -> CLIENT.once("outer", key, String.class).run(attempt -> "again"));
    assertEquals(Outcome.UNRESOLVED, held.outcome());
  }

  /** A record is what most effects return. */
  record Receipt(String order, long cents, Instant paidAt) {}

  /** Gson cannot write it. */
  record Unwritable(Optional<String> text) {}

  @Test
  void aResultThatCannotBeStoredIsRefusedBeforeTheEffectRuns() {
    AtomicInteger runs = new AtomicInteger();
    String message =
        messageOf(
            OncewardNotRunException.class,
            () ->
                CLIENT
                    .once("charge", Servers.keyOf("unwritable"), Unwritable.class)
                    .run(attempt -> new Unwritable(Optional.of("" + runs.incrementAndGet()))));
    assertTrue(message.contains("Unwritable cannot be written as JSON"), message);
    assertEquals(0, runs.get());
  }

  @Test
  void aRecordIsReplayedAsItWas() {
    String key = Servers.keyOf("record");
    Receipt receipt = new Receipt("17", 9_007_199_254_740_993L, Instant.now());
    assertSame(receipt, CLIENT.once("charge", key, Receipt.class).run(attempt -> receipt));
    assertEquals(
        receipt,
        CLIENT.once("charge", key, Receipt.class).run(attempt -> new Receipt("18", 0, null)));
  }

  @Test
  void aLeaseHasOneHolderAtATimeAndIsRenewed() throws Exception {
    String job = Servers.keyOf("job");
    long token;
    try (Lease lease = CLIENT.lease(job).ttl(Duration.ofSeconds(2)).acquire()) {
      token = lease.token();
      Thread.sleep(3000);
      assertFalse(lease.isLost());
      OncewardNotRunException held =
          assertThrows(
              OncewardNotRunException.class,
              () -> CLIENT.lease(job).waitAtMost(Duration.ZERO).acquire());
      assertEquals(Outcome.IN_PROGRESS, held.outcome());
    }
    try (Lease lease = CLIENT.lease(job).waitAtMost(Duration.ZERO).acquire()) {
      assertTrue(lease.token() > token);
    }
  }
}
