package io.github.onceward.test;

import static com.onceward.v1.Ordering.Mode.STRICT_NEXT;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.onceward.v1.AdvanceResponse;
import com.onceward.v1.ResetRequest;
import com.onceward.v1.SkipRequest;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.Sequences;
import org.junit.jupiter.api.Test;

class SequencesTest extends ClientTestBase {
  @Test
  void movesTheStreamOfOrderedCallsInTheClientsNamespace() {
    try (Onceward client = Onceward.builder().namespace("billing").build()) {
      Sequences sequences = client.sequences();
      assertEquals(
          AdvanceResponse.Outcome.ADVANCED, sequences.advance(id, STRICT_NEXT, 1).getOutcome());
      assertEquals(
          AdvanceResponse.Outcome.DUPLICATE, sequences.advance(id, STRICT_NEXT, 1).getOutcome());
      sequences.skip(
          SkipRequest.newBuilder()
              .setStream(id)
              .setExpectedLast(1)
              .setTo(4)
              .setReason("lost")
              .build());
      client.once("apply", id, Void.class).inOrder(id, 5).run(attempt -> null);
      sequences.reset(
          ResetRequest.newBuilder()
              .setStream(id)
              .setExpectedLast(5)
              .setTo(2)
              .setReason("restore")
              .build());
      assertEquals(2, sequences.get(id).getLast());
      assertFalse(CLIENT.sequences().get(id).getFound());
    }
  }

  @Test
  void anInvalidRequestNamesTheField() {
    expectText(
        "Get failed: stream",
        assertThrows(OncewardException.class, () -> CLIENT.sequences().get("")));
  }
}
