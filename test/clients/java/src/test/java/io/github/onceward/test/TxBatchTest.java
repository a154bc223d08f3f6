package io.github.onceward.test;

import static io.github.onceward.test.TransactionsTest.insertMail;
import static io.github.onceward.test.TransactionsTest.mails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.TxBatch;
import io.github.onceward.TxWork;
import io.github.onceward.Verdict;
import io.github.onceward.testing.InMemory;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A batch writes the rows that inTx writes, in every database, or else it writes nothing. */
class TxBatchTest extends ClientTestBase {
  private static final Onceward CLIENT = InMemory.builder().repeatable().build();

  static List<DataSource> databases() {
    return Servers.databases();
  }

  private Handling call(String key, String body) {
    return CLIENT.handle(id, key).fingerprint(body);
  }

  private TxWork<SQLException> mail(String key) {
    return tx -> insertMail(tx, id + key);
  }

  private TxBatch batch(String... keys) {
    TxBatch batch = new TxBatch();
    for (String key : keys) {
      assertTrue(batch.add(call(key, "body"), null, mail(key)));
    }
    return batch;
  }

  private Verdict.Outcome alone(DataSource database, String key, String body) {
    return call(key, body).run(attempt -> attempt.inTx(database, mail(key))).outcome();
  }

  private void expectMails(DataSource database, int count, String... keys) throws Exception {
    for (String key : keys) {
      assertEquals(count, mails(database, id + key), key);
    }
  }

  @ParameterizedTest
  @MethodSource("databases")
  void batchesAndSingleCallsRecognizeEachOther(DataSource database) throws Exception {
    alone(database, "a", "body");
    batch("b", "a", "c", "b").run(database);
    batch("a", "b").run(database);
    assertEquals(Verdict.Outcome.MISMATCH, alone(database, "b", "other"));
    assertEquals(Verdict.Outcome.DONE, alone(database, "c", "body"));
    expectMails(database, 1, "a", "b", "c");
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aReusedKeyIsLeftToTheSidecar(DataSource database) throws Exception {
    alone(database, "a", "other");
    TxBatch batch = batch("b", "a");
    assertFalse(batch.add(call("b", "other"), null, mail("b")));
    assertThrows(SQLException.class, () -> batch.run(database));
    expectMails(database, 0, "b");
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aRowUnderTheReleasedKeyFailsTheBatch(DataSource database) throws Exception {
    alone(database, "position-0", "body");
    TxBatch known = new TxBatch();
    known.add(call("a", "body"), call("position-0", "body"), mail("a"));
    assertThrows(SQLException.class, () -> known.run(database));
    TxBatch unknown = new TxBatch();
    unknown.add(call("b", "body"), call("position-1", "body"), mail("b"));
    unknown.run(database);
    alone(database, "position-1", "body");
    expectMails(database, 0, "a");
    expectMails(database, 1, "b", "position-1");
  }

  @ParameterizedTest
  @MethodSource("databases")
  void anEffectCannotEndTheTransaction(DataSource database) throws Exception {
    List<TxWork<SQLException>> endings =
        List.of(
            Connection::commit,
            Connection::rollback,
            tx -> tx.setAutoCommit(true),
            tx -> {
              try (Statement statement = tx.createStatement()) {
                statement.getConnection().rollback();
              }
            });
    for (TxWork<SQLException> ending : endings) {
      TxBatch batch = batch("a");
      batch.add(call("ending", "body"), null, ending);
      batch.add(call("b", "body"), null, mail("b"));
      assertThrows(SQLException.class, () -> batch.run(database));
    }
    expectMails(database, 0, "a", "b");
    batch("a", "b").run(database);
    expectMails(database, 1, "a", "b");
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aCommitInSqlTextLosesNoEffectSilently(DataSource database) throws Exception {
    TxWork<SQLException> commit =
        tx -> {
          try (Statement statement = tx.createStatement()) {
            statement.execute("COMMIT");
            statement.execute("BEGIN"); // SQLite's driver needs an open transaction.
          }
        };
    TxBatch harmless = batch("a");
    harmless.add(call("commit-0", "body"), null, commit);
    harmless.add(call("b", "body"), null, mail("b"));
    harmless.run(database);
    assertEquals(Verdict.Outcome.DONE, alone(database, "b", "body"));

    TxBatch failing = batch("c");
    failing.add(call("commit-1", "body"), null, commit);
    failing.add(call("d", "body"), null, mail("d"));
    failing.add(call("poison", "body"), null, tx -> tx.prepareStatement("no SQL").execute());
    assertThrows(SQLException.class, () -> failing.run(database));
    assertThrows(SQLException.class, () -> batch("c", "d").run(database));
    assertEquals(Verdict.Outcome.FAILED, alone(database, "c", "body"));
    assertEquals(Verdict.Outcome.FAILED, alone(database, "d", "body"));
    expectMails(database, 1, "a", "b", "c");
    expectMails(database, 0, "d");
  }
}
