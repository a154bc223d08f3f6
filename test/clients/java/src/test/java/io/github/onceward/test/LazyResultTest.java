package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.gson.reflect.TypeToken;
import io.github.onceward.FatalException;
import io.github.onceward.Outcome;
import java.lang.reflect.Type;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** A result is stored only when the work behind it has finished. */
class LazyResultTest extends ClientTestBase {
  private Future<String> run(Future<String> returned) {
    Type type = new TypeToken<Future<String>>() {}.getType();
    return CLIENT.<Future<String>>once(id, "order", type).repeatable().run(attempt -> returned);
  }

  @Test
  void aCompletionStageIsStoredWhenItCompletes() throws Exception {
    CompletableFuture<String> charge = new CompletableFuture<>();
    Future<String> first = run(charge);
    expectNoRetry();
    charge.complete("receipt");
    assertEquals("receipt", first.get());
    assertEquals("receipt", run(null).get());
  }

  @Test
  void aPlainFutureIsStoredEvenIfTheCallerCancels() throws Exception {
    FutureTask<String> charge = new FutureTask<>(() -> "receipt");
    run(charge).cancel(true);
    expectNoRetry();
    charge.run();
    assertEquals("receipt", run(null).get());
  }

  @Test
  void aFailedFutureCountsAsAThrownException() {
    Future<String> first =
        once().runAsync(attempt -> CompletableFuture.failedStage(new FatalException("declined")));
    assertInstanceOf(
        FatalException.class, assertThrows(ExecutionException.class, first::get).getCause());
    expectText("declined", notRun(Outcome.FAILED, () -> run(null)));
  }

  @Test
  void aFutureThatTimedOutKeepsItsLease() {
    assertThrows(
        ExecutionException.class, run(CompletableFuture.failedFuture(new TimeoutException()))::get);
    expectNoRetry();
  }

  @Test
  void aPublisherIsReturnedWithAnUnknownOutcome() {
    Flow.Publisher<String> charge = subscriber -> {};
    assertSame(charge, CLIENT.once(id, "order", Object.class).repeatable().run(attempt -> charge));
    expectText("Publisher", warnings);
    expectNoRetry();
  }
}
