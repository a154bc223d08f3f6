package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.FatalException;
import io.github.onceward.Handling;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.github.onceward.Verdict;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import org.junit.jupiter.api.Test;

/** What the shared scenarios of retryFor cannot express. */
class RetryForTest extends ClientTestBase {
  private Handling forever() {
    return CLIENT.handle(id, "message").retryFor(ChronoUnit.FOREVER.getDuration());
  }

  @Test
  void anInterruptReturnsTheLastVerdict() {
    Verdict verdict =
        forever()
            .run(attempt -> {
              Thread.currentThread().interrupt();
              throw new RetryableException("no connection", null, Duration.ofHours(1));
            });
    assertTrue(Thread.interrupted());
    assertEquals(Verdict.Action.LATER, verdict.action());
    assertEquals(Verdict.Outcome.RETRYABLE, verdict.outcome());
  }

  @Test
  void theFailureOfAnInnerCallIsAnUnknownOutcomeOfTheMessage() {
    Verdict verdict =
        forever()
            .run(attempt ->
                once()
                    .run(inner -> {
                      throw new FatalException("no such address");
                    }));
    assertEquals(Verdict.Action.DEAD, verdict.action());
    assertEquals(Verdict.Outcome.UNKNOWN, verdict.outcome());
  }

  @Test
  void everyOutcomeOfACallHasAnOutcomeInAVerdict() {
    for (Outcome outcome : Outcome.values()) {
      if (outcome != Outcome.RESULT_GONE) {
        assertEquals(outcome.name(), Verdict.Outcome.valueOf(outcome.name()).name());
      }
    }
  }
}
