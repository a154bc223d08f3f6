package io.github.onceward;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LockFreeTimerTest {
  private final LockFreeTimer timer = new LockFreeTimer();

  @AfterEach
  void shutDown() {
    timer.shutdown();
  }

  @Test
  void runsTasksInTheOrderOfTheirTimesAndNeverEarly() throws Exception {
    List<String> ran = new CopyOnWriteArrayList<>();
    long since = System.nanoTime();
    timer.schedule(() -> ran.add("never"), Long.MAX_VALUE, DAYS);
    timer.schedule(() -> ran.add("first"), 0, MILLISECONDS);
    timer.schedule(() -> ran.add("second"), 20, MILLISECONDS);
    timer.schedule(() -> ran.add("third"), 1100, MILLISECONDS).get(1, MINUTES);
    assertTrue(System.nanoTime() - since >= MILLISECONDS.toNanos(1100));
    assertEquals(List.of("first", "second", "third"), ran);
  }

  @Test
  void runsEveryTaskOfConcurrentCallers() throws Exception {
    CountDownLatch left = new CountDownLatch(10_000);
    IntStream.range(0, 10_000)
        .parallel()
        .forEach(n -> timer.schedule(left::countDown, n % 3, MILLISECONDS));
    assertTrue(left.await(1, MINUTES));
  }

  @Test
  void releasesACancelledTask() {
    WeakReference<Future<?>> task = new WeakReference<>(timer.schedule(() -> {}, 2, DAYS));
    timer.schedule(() -> {}, 1, DAYS);
    assertTrue(task.get().cancel(false));
    long until = System.nanoTime() + MINUTES.toNanos(1);
    while (task.get() != null && System.nanoTime() < until) {
      System.gc();
    }
    assertNull(task.get());
  }

  @Test
  void continuesAfterATaskThatFailsAndInterruptsItsThread() throws Exception {
    Runnable failing =
        () -> {
          Thread.currentThread().interrupt();
          throw new AssertionError("expected");
        };
    timer.schedule(failing, 0, MILLISECONDS);
    CompletableFuture<Boolean> isInterrupted = new CompletableFuture<>();
    timer.schedule(() -> isInterrupted.complete(Thread.interrupted()), 1, MILLISECONDS);
    assertFalse(isInterrupted.get(1, MINUTES));
  }

  @Test
  void endsItsThreadAndRejectsTasksAfterShutdown() throws Exception {
    CompletableFuture<Thread> thread = new CompletableFuture<>();
    timer.schedule(() -> thread.complete(Thread.currentThread()), 0, MILLISECONDS).get(1, MINUTES);
    timer.schedule(() -> {}, 1, DAYS);
    timer.shutdown();
    thread.get().join(MINUTES.toMillis(1));
    assertFalse(thread.get().isAlive());
    assertThrows(RejectedExecutionException.class, () -> timer.schedule(() -> {}, 1, DAYS));
  }
}
