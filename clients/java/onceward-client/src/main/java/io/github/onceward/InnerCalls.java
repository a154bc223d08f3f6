package io.github.onceward;

import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/** Tracks the calls that are keyed by an attempt's downstream keys. */
final class InnerCalls {
  /** The running attempt of each downstream key. Unlike a context, every thread can see it. */
  private static final Map<String, Attempt> OWNERS = new ConcurrentHashMap<>();

  private final Attempt attempt;
  private final Queue<String> keys = new ConcurrentLinkedQueue<>();
  private final AtomicInteger added = new AtomicInteger();
  private final CallGroup group = new CallGroup();
  private volatile boolean isRunning;
  private volatile boolean hasRival;

  InnerCalls(Attempt attempt) {
    this.attempt = attempt;
  }

  /** Returns null unless the key is a downstream key of a running attempt. */
  static Attempt ownerOf(String key) {
    return OWNERS.get(key);
  }

  /** Null if another running attempt has the same keys, because their calls look the same. */
  CallGroup group() {
    return hasRival ? null : group;
  }

  /** Called before the effect runs. */
  void open() {
    isRunning = true;
  }

  /** Remembers a downstream key that the effect has asked for. */
  void add(String key) {
    Attempt previous = isRunning ? OWNERS.put(key, attempt) : attempt;
    if (previous == attempt) {
      return;
    }
    if (previous != null) {
      hasRival = true;
    }
    keys.add(key);
    if (added.incrementAndGet() > CallGroup.REMEMBERED_MAX) {
      removeOldest();
    }
    if (!isRunning) {
      close(); // The effect has ended on another thread.
    }
  }

  /** Called when the effect has ended. */
  void close() {
    isRunning = false;
    while (!keys.isEmpty()) {
      removeOldest();
    }
  }

  private void removeOldest() {
    String key = keys.poll();
    if (key != null) {
      OWNERS.remove(key, attempt);
    }
  }
}
