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
  void repeatableWithAskAndNoWindowWarnsOnce() {
    for (int call = 0; call < 2; call++) {
      once().repeatable().ask(attempt -> new Fate<>(false, null)).run(attempt -> "receipt");
    }
    assertEquals(1, warnings.size(), warnings.toString());
    expectText("Remove repeatable() unless", warnings.get(0));
  }

  @Test
  void aStepInheritsTheRetentionOfItsClient() {
    InMemory memory = new InMemory();
    try (Onceward onceward = memory.client().retention(Duration.ofDays(2)).build()) {
      var step = onceward.workflow(id, "order").step("pay", String.class);
      step.run(attempt -> "receipt");
      memory.advanceTime(Duration.ofDays(3));
      notRun(Outcome.RESULT_GONE, () -> step.run(attempt -> "again"));
    }
  }
}
