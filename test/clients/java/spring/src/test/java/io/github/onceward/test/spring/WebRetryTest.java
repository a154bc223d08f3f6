package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.RetryableException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.http.ResponseEntity;
import org.springframework.web.context.request.async.DeferredResult;

/** Which failures let a retry run, including asynchronous ones and inner calls. */
class WebRetryTest extends WebCase {
  @Test
  void anErrorForAnInnerCallThatCanStillRunIsNotStoredWhoeverCatchesIt() throws Exception {
    Once<String> order = bean(Onceward.class).once("order", ref, String.class);
    assertThrows(
        RetryableException.class,
        () ->
            order.run(attempt -> {
              throw new RetryableException("busy", null, Duration.ofHours(1));
            }));
    Callable<Object> handler =
        () -> {
          try {
            return order.run(attempt -> "receipt");
          } catch (OncewardNotRunException e) {
            return ResponseEntity.status(423).body("try later");
          }
        };
    assertEquals(423, run("/repeatable/run", handler));
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void aRequestWhoseInnerCallMismatchesAfterItHasPaidCanStillFinish() throws Exception {
    AtomicInteger charges = new AtomicInteger();
    IntFunction<Object> charge =
        cents ->
            bean(Onceward.class)
                .once("inner", Attempt.current().downstreamKey("charge"), Integer.class)
                .fingerprint(cents)
                .run(attempt -> charges.incrementAndGet());
    assertEquals(
        503, run("/repeatable/run", () -> ResponseEntity.status(503).body(charge.apply(100))));
    while (runs.get() < 2) { // A 409 can also mean that the first lease has not ended yet.
      assertEquals(409, run("/repeatable/run", () -> charge.apply(200)));
    }
    assertTrue(last.body().contains("is unknown"), last.body());
    assertEquals(200, retry("/repeatable/run", () -> charge.apply(100)));
    assertEquals(1, charges.get());
  }

  @Test
  void anUnresolvedInnerCallIsReportedAsUnknown() throws Exception {
    headers.remove("Idempotency-Key");
    var inner =
        bean(Onceward.class).once("inner", ref, Object.class).leaseTime(Duration.ofSeconds(1));
    assertThrows(
        IllegalStateException.class,
        () -> inner.run(attempt -> fail(false, new IllegalStateException())));
    assertEquals(
        409, run("/run", () -> inner.waitAtMost(Duration.ofMinutes(1)).run(attempt -> "paid")));
    assertTrue(last.body().contains("is unknown"), last.body());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRetryableExceptionLetsTheRetryRun(boolean isAsync) throws Exception {
    assertEquals(
        500,
        run(
            "/run",
            () -> fail(isAsync, new RetryableException("busy", null, Duration.ofMillis(1)))));
    assertEquals(200, retry("/run"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anyOtherExceptionIsRetriedOnARepeatablePath(boolean isAsync) throws Exception {
    assertEquals(500, run("/repeatable/run", () -> fail(isAsync, new IllegalStateException())));
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void aRetryableExceptionOfAnInnerCallDoesNotFreeTheKey() throws Exception {
    assertEquals(
        500,
        run(
            "/run",
            () ->
                bean(Onceward.class)
                    .once("inner", ref, Object.class)
                    .run(attempt -> fail(false, new RetryableException("busy")))));
    assertEquals(409, run("/run", () -> "retried"));
  }

  @Test
  void anAsynchronousTimeoutIsUnknownWhateverItsResponse() throws Exception {
    assertEquals(200, run("/repeatable/run", () -> new DeferredResult<>(1L, "pending")));
    assertEquals(409, run("/repeatable/run", () -> "retried"));
  }

  @Test
  void aBusyInnerCallIsA409ThatIsNotStored() throws Exception {
    var inner = bean(Onceward.class).once("inner", ref, Integer.class);
    assertEquals(409, inner.run(attempt -> run("/repeatable/run", () -> inner.run(second -> 0))));
    assertTrue(last.headers().firstValue("Retry-After").isPresent());
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void aMismatchIs422AndAnUnavailableSidecar503() throws Exception {
    headers.remove("Idempotency-Key");
    bean(Billing.class).charge(new Order(ref, 1), List::of);
    assertEquals(422, run("/run", () -> bean(Billing.class).charge(new Order(ref, 9), List::of)));
    Onceward closed = Onceward.builder().build();
    closed.close();
    assertEquals(503, run("/run", () -> closed.once("pay", ref, String.class).run(attempt -> "")));
    assertTrue(last.body().contains("The idempotency check is unavailable"), last.body());
  }
}
