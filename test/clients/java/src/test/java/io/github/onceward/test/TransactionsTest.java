package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.Effect;
import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Effects in a database, whose attempts end in all the ways in which they can. */
class TransactionsTest {
  private static final Onceward CLIENT =
      Onceward.builder().leaseTime(Duration.ofMillis(200)).build();

  @AfterAll
  static void close() {
    CLIENT.close();
  }

  static List<DataSource> databases() {
    return Servers.databases();
  }

  /** Runs an attempt of an effect that ends without saying what it did. */
  private static <X extends Exception> void crash(String key, Effect<Void, X> effect)
      throws X, InterruptedException {
    RetryableException thrown =
        assertThrows(
            RetryableException.class,
            () ->
                CLIENT
                    .once("effects", key, String.class)
                    .run(attempt -> {
                      effect.run(attempt);
                      throw new RetryableException("died", null, Duration.ofMillis(1));
                    }));
    assertEquals("died", thrown.getMessage());
    Thread.sleep(5); // Outlasts the backoff of 1 ms.
  }

  private static String run(String key, Effect<String, ? extends Exception> effect)
      throws Exception {
    return CLIENT.once("effects", key, String.class).repeatable().run(effect);
  }

  static void insertMail(Connection tx, String id) throws SQLException {
    try (Statement statement = tx.createStatement()) {
      statement.execute("INSERT INTO mails VALUES ('" + id + "')");
    }
  }

  static int mails(DataSource database, String id) throws SQLException {
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement();
        ResultSet rows =
            statement.executeQuery("SELECT COUNT(*) FROM mails WHERE id = '" + id + "'")) {
      rows.next();
      return rows.getInt(1);
    }
  }

  @ParameterizedTest
  @MethodSource("databases")
  void firstTimeIsTrueUntilItIsCommitted(DataSource database) throws Exception {
    String key = Servers.keyOf("first time " + database);
    List<Boolean> answers = new ArrayList<>();
    for (boolean isCommitted : List.of(false, true, true)) {
      crash(
          key,
          attempt -> {
            try (Connection tx = database.getConnection()) {
              tx.setAutoCommit(false);
              answers.add(attempt.firstTime(tx));
              if (isCommitted) {
                tx.commit();
              } else {
                tx.rollback();
              }
            }
            return null;
          });
    }
    assertEquals(List.of(true, true, false), answers);
  }

  @ParameterizedTest
  @CsvSource({
    "SET LOCAL search_path = nothing, does not exist",
    "SET LOCAL ROLE pg_monitor, permission denied",
    "'CREATE TEMP TABLE onceward_effects (id TEXT, result TEXT)', row is missing"
  })
  void anEffectThatHidesItsRowGetsTheWayThatWorks(String sql, String cause) {
    DataSource postgres = databases().get(0);
    Effect<String, Exception> effect =
        attempt ->
            attempt.inTx(
                postgres,
                String.class,
                tx -> {
                  try (Statement statement = tx.createStatement()) {
                    return String.valueOf(statement.execute(sql));
                  }
                });
    String message =
        assertThrows(Exception.class, () -> run(Servers.keyOf(sql), effect)).toString();
    assertTrue(message.matches("(?s).*" + cause + ".*sets search_path or the role.*"), message);
  }

  @ParameterizedTest
  @MethodSource("databases")
  void anEffectReturnsWhatItsFirstAttemptKept(DataSource database) throws Exception {
    String key = Servers.keyOf("kept " + database);
    String receipt = "receipt \"1\" \\ 'é'";
    crash(
        key,
        attempt -> {
          attempt.inTx(database, String.class, tx -> receipt);
          return null;
        });
    assertEquals(
        receipt, run(key, attempt -> attempt.inTx(database, String.class, tx -> "receipt 2")));
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aTransactionThatFailsIsUndoneAndRunsAgain(DataSource database) throws Exception {
    String key = Servers.keyOf("undone " + database);
    Effect<String, RuntimeException> failing =
        attempt -> {
          attempt.inTx(
              database,
              tx -> {
                insertMail(tx, key);
                insertMail(tx, key);
              });
          return "sent";
        };
    assertThrows(RetryableException.class, () -> run(key, failing));
    assertEquals(0, mails(database, key));
    assertEquals(
        "sent",
        eventually(
            key,
            attempt -> {
              attempt.inTx(database, tx -> insertMail(tx, key));
              return "sent";
            }));
    assertEquals(1, mails(database, key));
  }

  /** Runs an effect once the back-off of the attempt before is over. */
  private static String eventually(String key, Effect<String, ? extends Exception> effect)
      throws Exception {
    while (true) {
      try {
        return run(key, effect);
      } catch (OncewardNotRunException e) {
        if (e.outcome() != Outcome.BACKING_OFF) {
          throw e;
        }
        Thread.sleep(e.retryAfter().toMillis());
      }
    }
  }

  @ParameterizedTest
  @MethodSource("databases")
  void whatHasFailedForGoodIsWrittenDownWithoutItsEffect(DataSource database) throws Exception {
    String key = Servers.keyOf("declined " + database);
    crash(
        key,
        attempt -> {
          FatalException declined =
              assertThrows(
                  FatalException.class,
                  () ->
                      attempt.inTx(
                          database,
                          tx -> {
                            insertMail(tx, key);
                            throw new FatalException("card declined");
                          }));
          assertEquals("card declined", declined.getMessage());
          return null;
        });
    FatalException again =
        assertThrows(
            FatalException.class,
            () -> run(key, attempt -> attempt.inTx(database, String.class, tx -> "paid")));
    assertEquals("card declined", again.getMessage());
    assertEquals(0, mails(database, key));
  }

  @Test
  void anEffectThatIsAmbiguousByThenIsHeld() throws Exception {
    DataSource database = databases().get(0);
    String key = Servers.keyOf("ambiguous");
    Exception thrown =
        assertThrows(
            Exception.class,
            () ->
                CLIENT
                    .once("effects", key, String.class)
                    .run(attempt ->
                        attempt.inTx(
                            database,
                            String.class,
                            tx -> {
                              attempt.ambiguousFromHere();
                              throw new SQLException("the provider's answer timed out");
                            })));
    assertEquals("the provider's answer timed out", thrown.getMessage());
    OncewardNotRunException held =
        assertThrows(OncewardNotRunException.class, () -> run(key, attempt -> "a second charge"));
    assertEquals(Outcome.UNRESOLVED, held.outcome());
  }

  @Test
  void partsOfAnEffectHaveRowsOfTheirOwn() throws Exception {
    DataSource database = databases().get(0);
    RetryableException thrown =
        assertThrows(
            RetryableException.class,
            () ->
                run(
                    Servers.keyOf("parts"),
                    attempt -> {
                      try (Connection tx = database.getConnection()) {
                        tx.setAutoCommit(false);
                        assertTrue(attempt.firstTime(tx, "mail"));
                        assertTrue(attempt.firstTime(tx, "invoice"));
                        return "" + attempt.firstTime(tx, "mail");
                      }
                    }));
    assertTrue(thrown.getMessage().contains("name its parts"), thrown.getMessage());
  }

  @Test
  void aConnectionWithoutATransactionIsRefused() {
    DataSource database = databases().get(0);
    RetryableException thrown =
        assertThrows(
            RetryableException.class,
            () ->
                run(
                    Servers.keyOf("no transaction"),
                    attempt -> {
                      try (Connection connection = database.getConnection()) {
                        return "" + attempt.firstTime(connection);
                      }
                    }));
    assertTrue(thrown.getMessage().contains("setAutoCommit(false)"), thrown.getMessage());
  }

  @Test
  void theKeyForAProviderIsTheSameInAllLanguages() throws Exception {
    String key = CLIENT.once("charge", "order-19", String.class).run(Attempt::downstreamKey);
    assertEquals("69f76156be7e6a08a4bf02c7db7d6f19c39ef0bee6c63d2e9d94c3ee04caf1cb", key);
  }
}
