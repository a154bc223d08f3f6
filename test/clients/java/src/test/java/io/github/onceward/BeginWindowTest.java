package io.github.onceward;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.BeginWindow.Waiter;
import io.github.onceward.testing.InMemory;
import io.grpc.Context;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class BeginWindowTest {
  private static final Duration LONG = Duration.ofHours(1);

  private final Onceward onceward = InMemory.builder().build();
  private final BeginWindow window = onceward.calls.begins;
  private final FutureTask<Duration> call =
      new FutureTask<>(() -> window.enter(new Caller(), LONG, false));

  @BeforeEach
  void takeAllSlots() {
    fill(window);
  }

  @AfterEach
  void close() {
    onceward.close();
  }

  private static BeginWindow fill(BeginWindow empty) {
    for (int slot = 0; slot < 1000; slot++) {
      assertNull(empty.join(LONG, false));
    }
    return empty;
  }

  private Thread startWaitingCall() {
    Thread thread = new Thread(call);
    thread.start();
    while (thread.getState() != Thread.State.WAITING) {
      Thread.yield();
    }
    return thread;
  }

  private Throwable failureOfCall() {
    return assertThrows(ExecutionException.class, call::get).getCause();
  }

  @Test
  void afterAWaitHasExpiredTheNewestGoFirstForAFifthOfItsTimeout() {
    AtomicLong now = new AtomicLong();
    BeginWindow full = fill(new BeginWindow(now::get));
    Waiter oldest = full.join(Duration.ofNanos(500), false);
    List<Waiter> calls = Stream.generate(() -> full.join(LONG, false)).limit(4).toList();
    for (long nanos : List.of(400, 499, 500)) {
      now.set(nanos);
      full.leave();
    }
    assertEquals(false, oldest.ended().getNow(null));
    assertEquals(
        Arrays.asList(true, null, true, true),
        calls.stream().map(waiter -> waiter.ended().getNow(null)).toList());
  }

  @Test
  void theOldestOfTooManyWaitingCallsFailsAndTheNewestGoFirstUntilItsTimeout() {
    AtomicLong now = new AtomicLong();
    BeginWindow full = fill(new BeginWindow(now::get));
    Waiter oldest = full.join(Duration.ofNanos(500), false);
    List<Waiter> calls = Stream.generate(() -> full.join(LONG, false)).limit(50_000).toList();
    assertEquals(false, oldest.ended().getNow(null));
    now.set(499);
    full.leave();
    assertEquals(true, calls.get(49_999).ended().getNow(null));
    assertFalse(calls.get(0).ended().isDone());
    now.set(500);
    full.leave();
    assertEquals(true, calls.get(0).ended().getNow(null));
  }

  @Test
  void aCallFailsOnceItHasWaitedTooLong() {
    OncewardNotRunException failure =
        assertThrows(
            OncewardNotRunException.class,
            () -> window.enter(new Caller(), Duration.ofMillis(10), false));
    assertEquals(Outcome.NO_ANSWER, failure.outcome());
    assertEquals(Duration.ofSeconds(1), failure.retryAfter());
    assertTrue(failure.getMessage().contains("overloaded, so the call was not sent"));
  }

  @Test
  void theWaitCountsTowardTheTimeout() throws Exception {
    startWaitingCall();
    window.leave();
    assertTrue(call.get().compareTo(LONG) < 0);
  }

  @Test
  void aNestedCallAndCompleteDoNotWait() {
    window.leave();
    String result =
        onceward
            .once("checkout", "order-1", String.class)
            .run(outer -> {
              window.join(LONG, true);
              return onceward.once("charge", "order-1", String.class).run(inner -> "charged");
            });
    assertEquals("charged", result);
  }

  @Test
  void anInterruptedCallLeaksNoSlot() throws Exception {
    startWaitingCall().interrupt();
    assertEquals(InterruptedException.class, failureOfCall().getCause().getClass());
    window.leave();
    assertNull(window.join(LONG, false));
    assertNotNull(window.join(LONG, false));
  }

  @Test
  void theNewestGoFirstAfterTheOldestWasCancelled() {
    Thread oldest = startWaitingCall();
    Waiter older = window.join(LONG, false);
    Waiter newest = window.join(LONG, false);
    oldest.interrupt();
    assertEquals(InterruptedException.class, failureOfCall().getCause().getClass());
    window.leave();
    assertEquals(true, newest.ended().getNow(null));
    assertFalse(older.ended().isDone());
  }

  @Test
  void aCallWaitsForAShareOfItsCallersDeadline() throws Exception {
    // The clock stands still and the timer is busy, so the context does not end.
    Deadline.Ticker stopped =
        new Deadline.Ticker() {
          @Override
          public long nanoTime() {
            return 0;
          }
        };
    ScheduledExecutorService busy = Executors.newSingleThreadScheduledExecutor();
    busy.submit(() -> new CountDownLatch(1).await(1, TimeUnit.HOURS));
    Deadline deadline = Deadline.after(10, TimeUnit.MILLISECONDS, stopped);
    try (Context.CancellableContext context = Context.current().withDeadline(deadline, busy)) {
      Caller caller = context.call(Caller::new);
      assertThrows(OncewardNotRunException.class, () -> window.enter(caller, LONG, false));
    } finally {
      busy.shutdownNow();
    }
  }

  @Test
  void closeFailsWaitingCalls() {
    startWaitingCall();
    onceward.close();
    assertTrue(failureOfCall().getMessage().contains("the client is closed"));
  }
}
