package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.function.Executable;

/** Gives each test a client, an operation of its own, and the warnings that were logged. */
abstract class ClientTestBase {
  /** No lease lapses during a test, so a retry runs only if the lease was ended. */
  static final Onceward CLIENT = Onceward.builder().leaseTime(Duration.ofHours(1)).build();

  private static final Logger LOGGER = Logger.getLogger("io.github.onceward");

  final String id = UUID.randomUUID().toString();
  final List<String> warnings = new CopyOnWriteArrayList<>();

  @BeforeEach
  void captureWarnings() {
    LOGGER.setFilter(record -> !warnings.add(record.getMessage()));
  }

  @AfterEach
  void releaseWarnings() {
    LOGGER.setFilter(null);
  }

  io.github.onceward.Once<String> once() {
    return CLIENT.once(id, "order", String.class).waitAtMost(Duration.ZERO);
  }

  static String notRun(Outcome expected, Executable call) {
    OncewardNotRunException thrown = assertThrows(OncewardNotRunException.class, call);
    assertEquals(expected, thrown.outcome(), thrown.getMessage());
    return thrown.getMessage();
  }

  void expectNoRetry() {
    notRun(Outcome.IN_PROGRESS, () -> once().repeatable().run(attempt -> "a second charge"));
  }

  static void await(Callable<Boolean> condition) throws Exception {
    long until = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (!condition.call()) {
      assertTrue(System.nanoTime() < until, "the condition did not hold within a minute");
      Thread.sleep(50);
    }
  }

  static void expectText(String expected, Object actual) {
    assertTrue(actual.toString().contains(expected), actual.toString());
  }
}
