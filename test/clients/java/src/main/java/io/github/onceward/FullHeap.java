package io.github.onceward;

import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Keeps the heap full while a task of the timer is due, and frees it again. Needs a small heap. */
public final class FullHeap {
  private static final long FULL_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static Object[] chain;

  private FullHeap() {}

  public static void main(String[] arguments) throws Exception {
    LockFreeTimer timer = new LockFreeTimer();
    timer.schedule(() -> {}, 0, TimeUnit.SECONDS).get();
    Future<?> dueMeanwhile = timer.schedule(() -> {}, 1, TimeUnit.SECONDS);
    fillUntil(System.nanoTime() + FULL_NANOS);
    chain = null;
    dueMeanwhile.get(20, TimeUnit.SECONDS);
    timer.schedule(() -> {}, 0, TimeUnit.SECONDS).get(20, TimeUnit.SECONDS);
    System.out.println("both ran");
  }

  private static void fillUntil(long end) {
    while (System.nanoTime() - end < 0) {
      try {
        chain = new Object[] {chain};
      } catch (OutOfMemoryError expected) {
        // Take any memory that becomes free, too.
      }
    }
  }
}
