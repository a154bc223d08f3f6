package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.Outcome;
import io.github.onceward.TxWork;
import io.github.onceward.Workflow;
import io.github.onceward.testing.InMemory;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The README shows the first three methods; test/clients/recipes.test.ts checks that it does. Each
 * gets a duplicate, also concurrently, and then a different effect on the same entity.
 */
class RecipesTest extends ClientTestBase {
  private final InMemory memory = new InMemory();
  private Onceward onceward = CLIENT;
  private final Provider provider = new Provider();
  private DataSource dataSource;

  void debit(Payment payment) {
    TxWork<SQLException> write =
        tx -> {
          String sql = "UPDATE accounts SET cents = cents - ? WHERE id = ? AND cents >= ?";
          try (var update = tx.prepareStatement(sql)) {
            update.setLong(1, payment.cents());
            update.setLong(2, payment.account());
            update.setLong(3, payment.cents());
            if (update.executeUpdate() == 0) {
              throw new FatalException("no such account, or insufficient funds");
            }
          }
        };
    onceward
        .once("debit", payment.id(), Void.class)
        .fingerprint(List.of(payment.account(), payment.cents()))
        .repeatable()
        .retryWindow(Duration.ZERO) // The effect row makes a late retry safe too.
        .run(attempt -> {
          attempt.inTx(dataSource, write);
          return null;
        });
  }

  String sendRefund(Refund refund) {
    return onceward
        .once("refund", refund.id(), String.class)
        .fingerprint(List.of(refund.charge(), refund.cents()))
        .repeatable()
        .retention(Duration.ofDays(90))
        .run(attempt -> provider.refund(refund, attempt.downstreamKey("refund")));
  }

  void checkOut(Checkout checkout) {
    Workflow flow = onceward.workflow("checkout", checkout.id());
    flow.fingerprint(List.of(checkout.card(), checkout.cents(), checkout.parcels()));
    flow.step("charge", String.class)
        .run(attempt -> provider.charge(checkout, attempt.downstreamKey("charge")));
    for (int index = 0; index < checkout.parcels().size(); index++) {
      String parcel = checkout.parcels().get(index);
      flow.step("ship-" + index, String.class)
          .run(attempt -> provider.ship(parcel, attempt.downstreamKey("ship")));
    }
  }

  record Payment(String id, long account, long cents) {}

  record Refund(String id, String charge, long cents) {}

  record Checkout(String id, String card, long cents, List<String> parcels) {}

  /** Writes a row for every request that it executes. */
  private final class Provider {
    /** The kind of request that fails. */
    String failing = "";

    /** Whether it fails after executing, as with a 500, or before, as with a 429 or 503. */
    boolean executes;

    String refund(Refund refund, String key) {
      return request("refund", key);
    }

    String charge(Checkout checkout, String reference) {
      return request("charge", reference);
    }

    String ship(String parcel, String reference) {
      return request("ship", reference);
    }

    private String request(String kind, String reference) {
      if (executes || !kind.equals(failing)) {
        String insert = "INSERT INTO requests SELECT '%s', '%s' FROM pg_sleep(0.05)";
        sql(insert.formatted(kind, reference));
      }
      if (kind.equals(failing)) {
        throw new IllegalStateException("the provider failed");
      }
      return reference;
    }

    void expect(String kind, int count) {
      String counts = "count(*) || ' ' || count(DISTINCT reference)";
      assertEquals(
          count + " " + count,
          sql("SELECT %s FROM requests WHERE kind = '%s'".formatted(counts, kind)));
    }
  }

  @BeforeEach
  void createTables() {
    String postgres = System.getenv("TEST_DATABASES").split(" ")[0];
    dataSource = Servers.open(postgres);
    sql("DROP SCHEMA IF EXISTS recipes CASCADE; CREATE SCHEMA recipes");
    dataSource = Servers.open(postgres + "&currentSchema=recipes");
    sql("CREATE TABLE requests (kind TEXT, reference TEXT)");
    sql("CREATE TABLE accounts AS SELECT generate_series(1, 2) AS id, 1000 AS cents");
  }

  @AfterEach
  void expectNoWarning() {
    assertEquals(List.of(), warnings);
  }

  @Test
  void theTransaction() {
    for (int number : List.of(1, 2)) {
      duplicate(() -> debit(new Payment(id + number, 1, 100)));
      assertEquals(
          1000 - 100 * number + " 1000",
          sql("SELECT string_agg(cents::text, ' ' ORDER BY id) FROM accounts"));
    }
    notRun(Outcome.MISMATCH, () -> debit(new Payment(id + 1, 2, 100)));
    assertThrows(FatalException.class, () -> debit(new Payment(id + 3, 3, 100)));
  }

  @Test
  void theProvider() {
    for (int number : List.of(1, 2)) {
      duplicate(() -> sendRefund(new Refund(id + number, "charge-1", 100)));
      provider.expect("refund", number);
    }
    notRun(Outcome.MISMATCH, () -> sendRefund(new Refund(id + 1, "charge-1", 200)));
  }

  @Test
  void theWorkflow() {
    List<String> parcels = List.of("a", "b", "c");
    for (int number : List.of(1, 2)) {
      duplicate(() -> checkOut(new Checkout(id + number, "card-1", 100, parcels)));
      provider.expect("charge", number);
      provider.expect("ship", 3 * number);
    }
    notRun(Outcome.MISMATCH, () -> checkOut(new Checkout(id + 1, "card-2", 100, parcels)));
  }

  @Test
  void aCrashWithAnExactBalance() {
    onceward = memory.client().build();
    Payment payment = new Payment(id, 1, 1000);
    memory.crashAfterEffect();
    assertThrows(OncewardNotStoredException.class, () -> debit(payment));
    debit(payment);
    assertThrows(FatalException.class, () -> debit(new Payment(id + 2, 1, 1000)));
    assertEquals("0", sql("SELECT cents FROM accounts WHERE id = 1"));
  }

  @ParameterizedTest
  @CsvSource({"false, 1 1", "true, 2 1"})
  void aFailedRefundIsRetriedWithItsKey(boolean executes, String counts) {
    Runnable call = () -> sendRefund(new Refund(id, "charge-1", 100));
    failOnce("refund", executes, call);
    call.run();
    assertEquals(counts, sql("SELECT count(*) || ' ' || count(DISTINCT reference) FROM requests"));
  }

  @ParameterizedTest
  @CsvSource({"charge, false, 0, 0", "charge, true, 1, 0", "ship, false, 1, 0", "ship, true, 1, 1"})
  void aFailedStepIsHeld(String kind, boolean executes, int charges, int parcels) {
    Runnable call = () -> checkOut(new Checkout(id, "card-1", 100, List.of("a")));
    failOnce(kind, executes, call);
    notRun(Outcome.UNRESOLVED, call::run);
    provider.expect("charge", charges);
    provider.expect("ship", parcels);
  }

  /** Makes the call while the provider fails, and lets its lease expire. */
  private void failOnce(String kind, boolean executes, Runnable call) {
    onceward = memory.client().build();
    provider.failing = kind;
    provider.executes = executes;
    expectText("the provider failed", assertThrows(IllegalStateException.class, call::run));
    provider.failing = "";
    memory.advanceTime(Duration.ofHours(1));
  }

  /** Makes the call four times concurrently, and once more afterwards. */
  private static void duplicate(Runnable call) {
    Stream.generate(() -> CompletableFuture.runAsync(call, task -> new Thread(task).start()))
        .limit(4)
        .toList()
        .forEach(CompletableFuture::join);
    call.run();
  }

  /** Returns the first value of a query, or null for any other statement. */
  private String sql(String text) {
    try (var connection = dataSource.getConnection();
        var statement = connection.createStatement()) {
      return statement.execute(text) && statement.getResultSet().next()
          ? statement.getResultSet().getString(1)
          : null;
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
  }
}
