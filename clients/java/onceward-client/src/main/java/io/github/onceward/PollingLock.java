package io.github.onceward;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * A reentrant lock for short sections that callers share with the network and timer threads.
 *
 * <p>Virtual threads poll it instead of joining its queue. A queue moves only when its first thread
 * runs, and in an overload a virtual thread can wait seconds for a carrier. Responses and lease
 * renewals would wait behind it, although the lock is free.
 */
final class PollingLock {
  /** Bounds of the pause between tries, which doubles each time. */
  private static final long PAUSE_FIRST_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

  private static final long PAUSE_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private final ReentrantLock lock = new ReentrantLock();

  void lock() {
    if (lock.tryLock()) {
      return;
    }
    if (Thread.currentThread().isVirtual()) {
      poll();
    } else {
      lock.lock();
    }
  }

  void unlock() {
    lock.unlock();
  }

  void run(Runnable section) {
    lock();
    try {
      section.run();
    } finally {
      unlock();
    }
  }

  <T> T get(Supplier<T> section) {
    lock();
    try {
      return section.get();
    } finally {
      unlock();
    }
  }

  private void poll() {
    boolean isInterrupted = false;
    for (long pause = PAUSE_FIRST_NANOS; !lock.tryLock(); ) {
      // An interrupted thread does not park, and would keep the carrier that the holder needs.
      isInterrupted |= Thread.interrupted();
      LockSupport.parkNanos(pause);
      pause = Math.min(2 * pause, PAUSE_MAX_NANOS);
    }
    if (isInterrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
