package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.Effect;
import io.github.onceward.Fate;
import io.github.onceward.Onceward;
import io.github.onceward.Outcome;
import io.github.onceward.testing.InMemory;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class LateRetryTest extends ClientTestBase {
  private static final Effect<String, Exception> TIMES_OUT =
      attempt -> {
        Thread.sleep(5);
        throw new TimeoutException();
      };

  @Test
  void aRetryAfterTheWindowIsDeadLetteredInMemoryUntilAskResolvesIt() throws Exception {
    try (Onceward onceward = InMemory.builder().build()) {
      var charge =
          onceward.once(id, "order", String.class).repeatable().retryWindow(Duration.ofHours(1));
      assertThrows(TimeoutException.class, () -> charge.run(TIMES_OUT));
      assertThrows(TimeoutException.class, () -> charge.run(TIMES_OUT));
      charge.retryWindow(Duration.ofMillis(1)).ask(attempt -> new Fate<>(false, null));
      expectText(
          "the retry window of 1 ms has passed",
          notRun(Outcome.UNRESOLVED, () -> charge.run(TIMES_OUT)));
      assertEquals("receipt", charge.ask(attempt -> new Fate<>(true, "receipt")).run(TIMES_OUT));
      assertEquals(List.of(), warnings);
    }
  }

  @Test
  void optionsThatAreUnsafeForALateRetryWarnOnce() {
    for (String step : List.of("pay", "ship")) {
      once().repeatable().ask(attempt -> new Fate<>(false, null)).run(attempt -> "receipt");
      CLIENT.workflow(id, "order").step(step, String.class, attempt -> step);
      CLIENT
          .workflow(id + "-explicit", "order")
          .retention(Duration.ZERO)
          .step(step, String.class, attempt -> step);
    }
    assertEquals(2, warnings.size(), warnings.toString());
    expectText("Remove repeatable() unless", warnings.get(0));
    expectText("the workflow sets no retention", warnings.get(1));
  }
}
