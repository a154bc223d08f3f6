package io.github.onceward.bench;

import io.github.onceward.OncewardNotRunException;
import java.util.Arrays;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Starts calls on a schedule. bench/overload/offer.ts describes the request and the response. */
final class Offer {
  private Offer() {}

  static String run(Pair pair, Supplier<String> keys, int[] request) {
    int slow = request[0];
    int high = request[1];
    int[] results = new int[high + request[3]];
    // Up to 50,000 calls wait at once, which is too many for platform threads.
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      long start = System.nanoTime();
      for (int n = 0; n < results.length; n++) {
        int index = n;
        double seconds =
            (double) Math.min(n, high) / request[2] + (double) Math.max(0, n - high) / request[4];
        long due = start + (long) (seconds * 1e9);
        LockSupport.parkNanos(due - System.nanoTime());
        threads.execute(() -> {
          int outcome = outcomeOf(pair, (index < slow ? "slow" : "") + keys.get());
          results[index] = 3 * (int) Math.max(0, (System.nanoTime() - due) / 1_000_000) + outcome;
        });
      }
    }
    return Arrays.stream(results).mapToObj(String::valueOf).collect(Collectors.joining(" "));
  }

  private static int outcomeOf(Pair pair, String key) {
    try {
      pair.make(key);
      return 0;
    } catch (OncewardNotRunException e) {
      return e.retryAfter().isZero() ? 2 : 1;
    } catch (Exception e) {
      return 2;
    }
  }
}
