package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.onceward.v1.Ordering;
import io.github.onceward.Attempt;
import io.github.onceward.Effect;
import io.github.onceward.EffectException;
import io.github.onceward.FatalException;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.github.onceward.Verdict;
import io.grpc.Context;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The transactions, inner calls and parallel branches of one effect. */
class PartsTest extends ClientTestBase {
  private static final DataSource POSTGRES = Servers.databases().get(0);

  private final ExecutorService pool = Executors.newCachedThreadPool();
  private final AtomicInteger charges = new AtomicInteger();
  private final CompletableFuture<String> started = new CompletableFuture<>();
  private final CompletableFuture<String> released = new CompletableFuture<>();

  private static final class SoldOut extends FatalException {
    private static final long serialVersionUID = 1;

    SoldOut() {
      super("sold out");
    }
  }

  /** It is initialized inside the first effect that uses it. */
  private static final class Constants {
    static final RetryableException BUSY =
        new RetryableException("busy", null, Duration.ofMillis(1));
  }

  @AfterEach
  void awaitParts() throws InterruptedException {
    released.complete("done");
    pool.shutdown();
    pool.awaitTermination(1, TimeUnit.MINUTES);
  }

  private Once<String> inner(Attempt outer) {
    return CLIENT
        .once(id + " inner", outer.downstreamKey("inner"), String.class)
        .waitAtMost(Duration.ZERO);
  }

  private String write(Connection tx) throws SQLException {
    try (var insert = tx.prepareStatement("INSERT INTO mails VALUES (?)")) {
      insert.setString(1, id + " " + System.nanoTime());
      insert.execute();
    }
    return "written";
  }

  private int rows() throws SQLException {
    try (Connection connection = POSTGRES.getConnection();
        var count = connection.prepareStatement("SELECT count(*) FROM mails WHERE id LIKE ?")) {
      count.setString(1, id + "%");
      var result = count.executeQuery();
      result.next();
      return result.getInt(1);
    }
  }

  private String failInTx(Attempt attempt, Exception failure) {
    return attempt.inTx(
        POSTGRES,
        String.class,
        tx -> {
          write(tx);
          throw failure;
        });
  }

  private String block() {
    started.complete("");
    return released.join();
  }

  private void expectWarning(String text) {
    assertEquals(text.isEmpty() ? 0 : 1, warnings.size(), warnings.toString());
    expectText(text, warnings);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aChargeThatIsCancelledAfterASiblingsFailureIsUnknown(boolean isFatal) throws Exception {
    Exception failure = isFatal ? new FatalException("sold out") : new SQLException("broken");
    once()
        .repeatable()
        .run(attempt -> {
          CompletableFuture<String> response = new CompletableFuture<>();
          CompletableFuture<String> charge =
              inner(attempt)
                  .runAsync(own -> {
                    charges.incrementAndGet();
                    return response;
                  });
          CompletableFuture<String> order =
              CompletableFuture.supplyAsync(() -> failInTx(attempt, failure), pool);
          order.whenComplete((value, error) -> response.cancel(true));
          assertThrows(CompletionException.class, CompletableFuture.allOf(order, charge)::join);
          return notRun(
              Outcome.IN_PROGRESS,
              () -> inner(attempt).run(own -> "charge " + charges.incrementAndGet()));
        });
    assertEquals(List.of(1, 0), List.of(charges.get(), rows()));
    expectWarning("");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anInnerCallOnAnExecutorDoesNotFreeTheKey(boolean returnsFuture) {
    Effect<CompletableFuture<String>, RuntimeException> checkout =
        attempt -> {
          charges.incrementAndGet();
          Once<String> mail = inner(attempt);
          return CompletableFuture.supplyAsync(
              () ->
                  mail.run(own -> {
                    throw new RetryableException("busy");
                  }),
              pool);
        };
    assertThrows(
        CompletionException.class,
        () -> {
          if (returnsFuture) {
            once().runAsync(checkout).join();
          } else {
            once().run(attempt -> checkout.run(attempt).join());
          }
        });
    expectNoRetry();
    assertEquals(1, charges.get());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFutureThatFailsAsRetryableIsPendingUntilItsNextCall(boolean isRepeatable) {
    (isRepeatable ? once().repeatable() : once())
        .run(attempt -> {
          CompletableFuture<String> call = inner(attempt).runAsync(own -> released);
          released.completeExceptionally(Constants.BUSY);
          assertThrows(CompletionException.class, call::join);
          assertEquals(isRepeatable, attempt.hasPendingCall());
          Verdict verdict =
              CLIENT
                  .handle(id + " inner", attempt.downstreamKey("inner"))
                  .retryFor(Duration.ofMinutes(1))
                  .run(own -> {
                    throw new FatalException("declined");
                  });
          assertEquals(Verdict.Outcome.FAILED, verdict.outcome());
          assertFalse(attempt.hasPendingCall());
          return "declined";
        });
    expectWarning("");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRetryLoopGetsTheSameFatalAgainAndASubclassWarns(boolean isSubclass) throws Exception {
    FatalException soldOut = isSubclass ? new SoldOut() : new FatalException("sold out");
    once()
        .repeatable()
        .run(attempt -> {
          for (int count = 0; count < 3; count++) {
            assertSame(
                soldOut, assertThrows(FatalException.class, () -> failInTx(attempt, soldOut)));
          }
          return "sold out";
        });
    assertEquals(0, rows());
    expectWarning(isSubclass ? "without its class" : "");
  }

  @ParameterizedTest
  @ValueSource(strings = {"open", "open, and an exception is caught", "committed inside"})
  void anOuterCallIsUnknownWhileTheRowOfAnInnerCallIsUncommitted(String way) throws Exception {
    try (Connection tx = POSTGRES.getConnection()) {
      tx.setAutoCommit(false);
      Effect<String, SQLException> middle =
          attempt -> {
            inner(attempt).run(own -> own.onceIn(tx, String.class, this::write));
            if (way.endsWith("caught")) {
              throw new IllegalStateException("broken");
            }
            return "done";
          };
      once()
          .run(attempt -> {
            try {
              inner(attempt).run(middle);
            } catch (IllegalStateException e) {
              // The outer effect goes on.
            }
            if (way.startsWith("committed")) {
              tx.commit();
            }
            return "done";
          });
      tx.rollback();
    }
    if (way.startsWith("open")) {
      expectNoRetry();
    } else {
      assertEquals(List.of("done", 1), List.of(once().run(attempt -> "again"), rows()));
    }
  }

  @Test
  void anOrderedCallThrowsInAnOpenTransaction() throws Exception {
    Once<String> call = once().repeatable().inOrder(id, 1);
    try (Connection tx = POSTGRES.getConnection()) {
      tx.setAutoCommit(false);
      Effect<String, SQLException> effect =
          attempt -> attempt.onceIn(tx, String.class, this::write);
      OncewardException error = assertThrows(OncewardException.class, () -> call.run(effect));
      expectText("roll back", error);
      expectText("onceward resolve --retry", error);
      tx.rollback();
    }
    assertEquals("written", call.run(attempt -> attempt.inTx(POSTGRES, String.class, this::write)));
    assertEquals(1, rows());
  }

  @ParameterizedTest
  @ValueSource(strings = {"rollback", "Fatal of inTx", "created outside"})
  void theMarkOfAnEnclosingEffectLeavesAChargeUnknown(String way) {
    Exception failure = way.equals("rollback") ? new SQLException() : new FatalException("no");
    once()
        .repeatable()
        .run(attempt -> {
          RetryableException busy = new RetryableException("the warehouse is busy");
          Effect<String, RuntimeException> charge =
              own -> {
                if (way.equals("created outside")) {
                  throw busy;
                }
                return failInTx(attempt, failure);
              };
          assertThrows(EffectException.class, () -> inner(attempt).run(charge));
          return notRun(Outcome.IN_PROGRESS, () -> inner(attempt).run(own -> "a second charge"));
        });
    expectWarning("");
  }

  @Test
  void anotherCallsMarkInASharedFutureLeavesAChargeUnknown() {
    CompletableFuture<String> token = new CompletableFuture<>();
    CLIENT
        .once(id, "other", Boolean.class)
        .run(attempt -> token.completeExceptionally(new RetryableException("busy")));
    assertThrows(CompletionException.class, once().runAsync(attempt -> token)::join);
    expectNoRetry();
  }

  @Test
  void anInnerEffectCanFailTheTransactionOfItsOuterAttempt() {
    once()
        .repeatable()
        .run(attempt ->
            inner(attempt)
                .run(own ->
                    assertThrows(
                            FatalException.class,
                            () -> failInTx(attempt, new FatalException("sold out")))
                        .getMessage()));
  }

  @ParameterizedTest
  @CsvSource({
    "retryable, timeout, false", "fatal, timeout, false", "retryable, fatal, false",
    "fatal, retryable, false", "retryable, retryable, true", "fatal, fatal, true",
    "retryable, reactor, true"
  })
  void aMarkDecidesOnlyIfItsSuppressedExceptionsAgree(
      String kind, String suppressed, boolean decides) {
    Exception mark = exceptionOf(kind);
    mark.addSuppressed(exceptionOf(suppressed));
    Effect<String, Exception> effect =
        attempt -> {
          throw mark;
        };
    Exception thrown = assertThrows(Exception.class, () -> once().run(effect));
    assertEquals(decides ? mark.getClass() : EffectException.class, thrown.getClass());
    if (!decides) {
      expectNoRetry();
    }
  }

  private static Exception exceptionOf(String kind) {
    return switch (kind) {
      case "retryable" -> new RetryableException("busy");
      case "fatal" -> new FatalException("declined");
      case "reactor" -> new Exception("#block terminated with an error");
      default -> new TimeoutException();
    };
  }

  @Test
  void aConstantRetryableFreesEveryKey() {
    once()
        .run(attempt -> {
          assertThrows(RetryableException.class, () -> failInTx(attempt, Constants.BUSY));
          Effect<String, RuntimeException> busy =
              own -> {
                throw Constants.BUSY;
              };
          return assertThrows(RetryableException.class, () -> inner(attempt).run(busy))
              .getMessage();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onceWaitsForARunningTransaction(boolean fails) throws Exception {
    Effect<String, RuntimeException> effect =
        attempt -> {
          CompletableFuture.runAsync(
              () ->
                  attempt.inTx(
                      POSTGRES,
                      tx -> {
                        started.complete(write(tx));
                        Thread.sleep(300);
                        if (fails) {
                          throw new RetryableException("busy");
                        }
                      }),
              pool);
          return started.join();
        };
    if (fails) {
      expectText("then failed", assertThrows(OncewardException.class, () -> once().run(effect)));
      expectNoRetry();
    } else {
      assertEquals("written", once().run(effect));
    }
    assertEquals(fails ? 0 : 1, rows());
    expectWarning("");
  }

  @Test
  void theCauseOfACancelledContextFreesNoKey() {
    RetryableException shutdown = new RetryableException("shutting down");
    try (Context.CancellableContext context = Context.current().withCancellation()) {
      Runnable call =
          () ->
              once()
                  .run(attempt -> {
                    context.cancel(shutdown);
                    throw shutdown;
                  });
      assertThrows(EffectException.class, () -> context.run(call));
    }
    expectNoRetry();
  }

  @ParameterizedTest
  @ValueSource(strings = {"call", "future", "awaited inTx", "awaited future"})
  void anEffectThatEndsBeforeAPartWarns(String way) {
    boolean awaits = way.startsWith("awaited");
    once()
        .run(attempt -> {
          Once<String> call = inner(attempt);
          CompletableFuture<String> part =
              way.endsWith("future")
                  ? call.runAsync(own -> CompletableFuture.supplyAsync(this::block, pool))
                  : CompletableFuture.supplyAsync(
                      () ->
                          way.equals("call")
                              ? call.run(own -> block())
                              : attempt.inTx(POSTGRES, String.class, tx -> block()),
                      pool);
          started.join();
          return awaits && released.complete("done") ? part.join() : "done";
        });
    assertEquals("done", once().run(attempt -> "again"));
    expectWarning(awaits ? "" : "was running");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aClosedClientStopsRetrying(boolean succeeds) {
    Onceward client = Onceward.builder().build();
    Verdict verdict =
        client
            .handle(id, "order")
            .retryFor(Duration.ofDays(1))
            .run(attempt -> {
              client.close();
              if (!succeeds) {
                throw new RetryableException("busy");
              }
            });
    assertEquals(Verdict.Action.LATER, verdict.action());
  }

  @Test
  void aStreamThatStartsAtZeroIsToldTheOption() {
    expectText(
        "call ordered", notRun(Outcome.CONFLICT, () -> once().inOrder(id, 0).run(attempt -> "")));
    Ordering fromZero =
        Ordering.newBuilder().setMode(Ordering.Mode.STRICT_NEXT).setInitial(0).build();
    assertEquals("first", once().ordered(id, fromZero).run(attempt -> "first"));
  }
}
