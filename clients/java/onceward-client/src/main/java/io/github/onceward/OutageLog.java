package io.github.onceward;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Logs why calls cannot begin, because a filter turns their exception into a bare 503. */
final class OutageLog {
  private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final String address;
  private final AtomicLong quietUntil = new AtomicLong(System.nanoTime());

  OutageLog(String address) {
    this.address = address;
  }

  /** Logs at most once a minute, if the sidecar or its store is unavailable. */
  void warn(Throwable error) {
    if (Statuses.outcomeOf(error) != Outcome.NO_ANSWER || Statuses.isRejection(error)) {
      return;
    }
    long now = System.nanoTime();
    long until = quietUntil.get();
    if (now - until >= 0 && quietUntil.compareAndSet(until, now + INTERVAL_NANOS)) {
      String text = "a call to the sidecar at %s failed, so its effect was not run: %s";
      Warnings.log(text.formatted(address, Statuses.reasonOf(error)));
    }
  }
}
