package io.github.onceward.kafka;

import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Slows a consumer down after consecutive unknown outcomes. Each of them needs an operator, so a
 * failing database must not send the whole topic to the dead letters.
 */
final class UnknownOutcomes {
  private static final int CONSECUTIVE_MAX = 5;
  private static final long PAUSE_SECONDS_MAX = 60;

  /** A waiting record checks this often, because a success elsewhere ends the pause. */
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);

  /** The running calls that were admitted after a pause. */
  private final Set<Object> probes = new HashSet<>();

  private int consecutive;
  private long pauseSeconds;
  private long resumeAt;

  /** Zero if the caller may run its effect. It must then call {@link #ended}. */
  synchronized Duration admit(Object caller) {
    if (consecutive < CONSECUTIVE_MAX) {
      return Duration.ZERO;
    }
    if (resumeAt - System.nanoTime() > 0) {
      return CHECK_INTERVAL;
    }
    probes.add(caller);
    resumeAt = System.nanoTime() + TimeUnit.SECONDS.toNanos(pauseSeconds);
    return Duration.ZERO;
  }

  /** Both flags are false for a call that proves nothing, such as that of a duplicate. */
  synchronized void ended(Object caller, boolean hasSucceeded, boolean isUnknown) {
    boolean isProbe = probes.remove(caller);
    if (hasSucceeded) {
      consecutive = 0;
    } else if (isUnknown) {
      consecutive++;
      if (consecutive == CONSECUTIVE_MAX) {
        pause(1);
      } else if (consecutive > CONSECUTIVE_MAX && isProbe) {
        pause(Math.min(2 * pauseSeconds, PAUSE_SECONDS_MAX));
      }
    } else if (isProbe) {
      resumeAt = System.nanoTime();
    }
  }

  private void pause(long seconds) {
    pauseSeconds = seconds;
    resumeAt = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    Delivery.LOGGER.log(
        System.Logger.Level.WARNING,
        "pausing for %d s after %d consecutive unknown outcomes; one success ends the pauses"
            .formatted(seconds, consecutive));
  }
}
