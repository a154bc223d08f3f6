package io.github.onceward;

import java.util.Iterator;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs timeouts and renewals on one thread. The JDK's scheduled executor has a lock, at which that
 * thread would wait behind virtual threads: see {@link PollingLock}.
 */
final class LockFreeTimer {
  /** The thread wakes up this often, so scheduling a later task does not have to wake it. */
  private static final long SLEEP_MAX_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long FULL_HEAP_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** A longer delay could overflow when two times are compared. */
  private static final long DELAY_MAX_NANOS = Long.MAX_VALUE / 2;

  private final Set<Task> tasks = new ConcurrentSkipListSet<>();
  private final AtomicLong scheduled = new AtomicLong();
  private final Thread thread = Calls.daemon(this::runTasks, "onceward-timer");
  private volatile boolean isShutDown;

  LockFreeTimer() {
    thread.start();
  }

  /**
   * A cancelled task is removed immediately.
   *
   * @throws RejectedExecutionException after {@link #shutdown}
   */
  Future<?> schedule(Runnable action, long delay, TimeUnit unit) {
    if (isShutDown) {
      throw new RejectedExecutionException("the client is closed");
    }
    Task task = new Task(action, Math.min(unit.toNanos(delay), DELAY_MAX_NANOS));
    tasks.add(task);
    if (task.nanosLeft() < SLEEP_MAX_NANOS) {
      LockSupport.unpark(thread);
    }
    return task;
  }

  /** Ends the thread, and drops the tasks that have not started. */
  void shutdown() {
    isShutDown = true;
    tasks.clear();
    LockSupport.unpark(thread);
  }

  private void runTasks() {
    while (!isShutDown) {
      try {
        runNextOrSleep();
      } catch (OutOfMemoryError e) {
        // An application can recover from this, and then needs its timeouts and renewals again.
        LockSupport.parkNanos(FULL_HEAP_PAUSE_NANOS);
      }
    }
  }

  private void runNextOrSleep() {
    Thread.interrupted(); // An interrupt would reach the next task, or prevent parking.
    Iterator<Task> earliest = tasks.iterator();
    Task task = earliest.hasNext() ? earliest.next() : null;
    long nanosLeft = task == null ? SLEEP_MAX_NANOS : task.nanosLeft();
    if (nanosLeft > 0) {
      LockSupport.parkNanos(Math.min(nanosLeft, SLEEP_MAX_NANOS));
    } else {
      task.run(); // Does nothing if the task is cancelled or has run.
      tasks.remove(task);
    }
  }

  private final class Task extends FutureTask<Void> implements Comparable<Task> {
    private final long due;
    private final long number = scheduled.getAndIncrement();

    Task(Runnable action, long delayNanos) {
      super(action, null);
      due = System.nanoTime() + delayNanos;
    }

    long nanosLeft() {
      return due - System.nanoTime();
    }

    @Override
    public boolean cancel(boolean mayInterrupt) {
      tasks.remove(this);
      return super.cancel(mayInterrupt);
    }

    @Override
    public int compareTo(Task other) {
      return due == other.due ? Long.compare(number, other.number) : Long.signum(due - other.due);
    }
  }
}
