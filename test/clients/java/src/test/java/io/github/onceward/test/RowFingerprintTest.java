package io.github.onceward.test;

import static io.github.onceward.test.TransactionsTest.insertMail;
import static io.github.onceward.test.TransactionsTest.mails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.testing.InMemory;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import javax.sql.DataSource;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** An effect's row outlives the sidecar's record, and must not answer a different request. */
class RowFingerprintTest extends ClientTestBase {
  private static final InMemory RECORDS = new InMemory();
  private static final Onceward FORGETFUL = RECORDS.client().build();

  private final AtomicReference<String> rowId = new AtomicReference<>();

  static List<DataSource> databases() {
    return Servers.databases();
  }

  /** A call whose record has expired. */
  private Once<String> forgotten() {
    RECORDS.clear();
    return FORGETFUL.once(id, "order", String.class);
  }

  private String charge(Once<String> call, DataSource database, String amount) {
    return call.repeatable()
        .run(attempt -> {
          rowId.set(attempt.downstreamKey());
          return attempt.inTx(
              database,
              String.class,
              tx -> {
                insertMail(tx, id + amount);
                return "charged " + amount;
              });
        });
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aDifferentRequestIsAMismatchAndTheFirstKeepsItsResult(DataSource database) throws Exception {
    charge(forgotten().fingerprint(1), database, "1");
    notRun(Outcome.MISMATCH, () -> charge(once().fingerprint(999), database, "999"));
    assertEquals("charged 1", charge(once().fingerprint(1), database, "1"));
    assertEquals(List.of(1, 0), List.of(mails(database, id + 1), mails(database, id + 999)));
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aCaughtMismatchIsNotStoredAsASuccess(DataSource database) {
    charge(forgotten().fingerprint(1), database, "1");
    Once<String> other = once().fingerprint(999).repeatable();
    notRun(
        Outcome.MISMATCH,
        () ->
            other.run(attempt -> {
              try {
                return attempt.inTx(database, String.class, tx -> "charged 999");
              } catch (OncewardNotRunException e) {
                return "caught";
              }
            }));
    assertTrue(once().peek().isEmpty());
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aRowWithoutAFingerprintAnswersEveryRequest(DataSource database) {
    charge(forgotten(), database, "1");
    for (int amount : List.of(999, 1)) {
      assertEquals("charged 1", charge(forgotten().fingerprint(amount), database, "" + amount));
    }
  }

  @ParameterizedTest
  @MethodSource("databases")
  void thePreviousFingerprintStillMatches(DataSource database) {
    charge(forgotten().fingerprint(1), database, "1");
    assertEquals("charged 1", charge(forgotten().fingerprint("one", 1), database, "one"));
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aDeletedRowIsReplacedWithItsFingerprint(DataSource database) throws Exception {
    charge(forgotten().fingerprint(1), database, "1");
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement()) {
      statement.execute("DELETE FROM onceward_effects WHERE id = '" + rowId + "'");
    }
    charge(forgotten().fingerprint(2), database, "2");
    assertEquals("charged 2", charge(forgotten().fingerprint(2), database, "again"));
    notRun(Outcome.MISMATCH, () -> charge(forgotten().fingerprint(1), database, "1"));
  }

  /** The values of docs/reference/effect-rows.md. */
  @ParameterizedTest
  @MethodSource("databases")
  void theRowHasTheFormatOfAllClients(DataSource database) throws SQLException {
    RECORDS.clear();
    charge(FORGETFUL.once("charge", "order-19", String.class).fingerprint(1), database, "1");
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement();
        ResultSet rows =
            statement.executeQuery(
                "SELECT result FROM onceward_effects WHERE id = '77655167d27749592acfbc39a2a17863d1f295a11b39978569cfd10c5573af1a'")) {
      assertTrue(rows.next());
      assertEquals(
          "24644d2d38b9bc04d8758290d4b77bbab3fca209ae22cae7331b4ef2037b49b3", rows.getString(1));
    }
  }
}
