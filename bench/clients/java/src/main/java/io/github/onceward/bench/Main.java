package io.github.onceward.bench;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Makes pairs of calls with the client. For an input line {@code callers milliseconds}, it runs
 * that many callers in closed loops and prints how many pairs they made. {@link Offer} handles the
 * other request.
 */
public final class Main {
  private static final long PROCESS = ProcessHandle.current().pid();
  private static final AtomicLong STARTED = new AtomicLong();

  private Main() {}

  public static void main(String[] arguments) throws Exception {
    Pair pair = ClientPair.open(arguments[1]);
    System.out.println("ready");
    try (Scanner lines = new Scanner(System.in)) {
      while (lines.hasNextLine()) {
        int[] numbers =
            Stream.of(lines.nextLine().split(" ")).mapToInt(Integer::parseInt).toArray();
        if (numbers.length > 2) {
          System.out.println(Offer.run(pair, Main::nextKey, numbers));
          continue;
        }
        System.out.println(burst(pair, numbers[0], Duration.ofMillis(numbers[1])));
      }
    }
    System.exit(0);
  }

  /** Lets so many callers make pairs, one after the other each, and returns how many they made. */
  private static long burst(Pair pair, int callers, Duration duration) throws Exception {
    long until = System.nanoTime() + duration.toNanos();
    ExecutorService threads = Executors.newFixedThreadPool(callers);
    List<Future<Long>> made = new ArrayList<>();
    for (int caller = 0; caller < callers; caller++) {
      made.add(threads.submit(() -> call(pair, until)));
    }
    threads.shutdown();
    long pairs = 0;
    for (Future<Long> one : made) {
      pairs += one.get();
    }
    return pairs;
  }

  private static long call(Pair pair, long until) throws Exception {
    long pairs = 0;
    for (; System.nanoTime() < until; pairs++) {
      pair.make(nextKey());
    }
    return pairs;
  }

  private static String nextKey() {
    return PROCESS + "-" + STARTED.incrementAndGet();
  }
}
