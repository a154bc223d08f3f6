package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Fate;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.github.onceward.testing.InMemory;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A client without a sidecar behaves as one with it. */
class InMemoryTest {
  private static final Duration LEASE = Duration.ofMillis(300);

  @Test
  void theNamespaceDefaultIsTheSameAsNone() {
    try (Onceward client = InMemory.builder().build()) {
      client.once("pay", "1", String.class).namespace("default").run(attempt -> "first");
      assertEquals("first", client.once("pay", "1", String.class).run(attempt -> "second"));
    }
  }

  @Test
  void anEffectRunsOnceHoweverManyAskAtOnce() {
    AtomicInteger runs = new AtomicInteger();
    try (Onceward onceward = InMemory.builder().build()) {
      List<Integer> returned =
          IntStream.range(0, 50)
              .parallel()
              .mapToObj(index ->
                  onceward
                      .once("charge", "order-17", Integer.class)
                      .run(attempt -> runs.incrementAndGet()))
              .toList();
      assertEquals(List.of(1), returned.stream().distinct().toList());
    }
  }

  private record Payment(String id, String email) {}

  private interface Mailer {
    String send(String to, String reference);
  }

  @Test
  void theExampleInTheJavadocOfOnceSendsOneMail() {
    Payment payment = new Payment("payment-17", "ada@example.com");
    AtomicInteger sent = new AtomicInteger();
    Mailer mailer = (to, reference) -> "mail-" + sent.incrementAndGet();
    try (Onceward onceward = InMemory.builder().build()) {
      for (int call = 0; call < 2; call++) {
        // One mail per payment. After a crash, the key is held until an
        // operator resolves it.
        String mailId =
            onceward
                .once("receipt", payment.id(), String.class)
                .fingerprint(Map.of("email", payment.email()))
                .retention(Duration.ofDays(90))
                .run(attempt -> mailer.send(payment.email(), attempt.downstreamKey("mail")));
        assertEquals("mail-1", mailId);
      }
    }
  }

  @Test
  void clearForgetsTheRecordsOfAClientThatOutlivesATest() {
    InMemory records = new InMemory();
    try (Onceward onceward = records.client().build()) {
      for (String test : List.of("first", "second")) {
        records.clear();
        assertEquals(test, onceward.once("charge", "order-17", String.class).run(attempt -> test));
      }
    }
  }

  private static void crash(Onceward onceward) {
    assertThrows(
        IllegalStateException.class,
        () ->
            onceward
                .once("charge", "order-17", String.class)
                .run(attempt -> {
                  throw new IllegalStateException("the provider's answer timed out");
                }));
  }

  @Test
  void whatMayHaveHappenedIsHeldUntilTheTargetIsAsked() {
    try (Onceward onceward = InMemory.builder().leaseTime(LEASE).build()) {
      crash(onceward);
      OncewardNotRunException held =
          assertThrows(
              OncewardNotRunException.class,
              () -> onceward.once("charge", "order-17", String.class).run(attempt -> "again"));
      assertEquals(Outcome.UNRESOLVED, held.outcome());
      assertEquals(
          "receipt 1",
          onceward
              .once("charge", "order-17", String.class)
              .ask(attempt -> Fate.happened("receipt 1"))
              .run(attempt -> "again"));
    }
  }

  @Test
  void aRepeatableEffectIsTakenOverAfterACrash() {
    try (Onceward onceward = InMemory.builder().repeatable().leaseTime(LEASE).build()) {
      crash(onceward);
      assertTrue(
          onceward
              .once("charge", "order-17", Boolean.class)
              .run(attempt -> attempt.number() == 2 && attempt.maybeExecuted()));
    }
  }

  @Test
  void aRepeatableEffectThatThrowsEndsItsLease() {
    try (Onceward onceward = InMemory.builder().repeatable().waitAtMost(Duration.ZERO).build()) {
      crash(onceward);
      var once = onceward.once("charge", "order-17", String.class);
      assertEquals(Optional.empty(), once.peek());
      assertEquals("receipt", once.run(attempt -> "receipt"));
      assertEquals(Optional.of("receipt"), once.peek());
    }
  }

  private static final RetryableException BUSY =
      new RetryableException("no connection", null, Duration.ofMinutes(1));

  @Test
  void anExceptionThatSeveralEffectsThrowSaysTheSameOfEach() {
    try (Onceward onceward = InMemory.builder().waitAtMost(Duration.ZERO).build()) {
      for (String key : List.of("1", "2", "3")) {
        RetryableException thrown =
            assertThrows(
                RetryableException.class,
                () ->
                    onceward
                        .once("charge", key, String.class)
                        .run(attempt -> {
                          throw BUSY;
                        }));
        assertEquals("no connection", thrown.getMessage());
        OncewardNotRunException told =
            assertThrows(
                OncewardNotRunException.class,
                () -> onceward.once("charge", key, String.class).run(attempt -> "receipt"));
        assertEquals(Outcome.BACKING_OFF, told.outcome());
      }
    }
  }
}
