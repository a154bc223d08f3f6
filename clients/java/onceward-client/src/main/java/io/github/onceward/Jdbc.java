package io.github.onceward;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** Runs work in a new transaction on a connection of its own. */
final class Jdbc {
  private Jdbc() {}

  static <T> T inTransaction(DataSource database, TxEffect<T, ?> work) throws Exception {
    if (Spring.HAS_JDBC) {
      return SpringJdbc.inTransaction(database, work);
    }
    Connection tx = database.getConnection();
    boolean autoCommit = true;
    try {
      autoCommit = tx.getAutoCommit();
      tx.setAutoCommit(false);
      T value = work.run(tx);
      tx.commit();
      return value;
    } catch (Throwable thrown) {
      rollBack(tx, thrown);
      throw thrown;
    } finally {
      try (tx) {
        tx.setAutoCommit(autoCommit); // Some pools do not reset it.
      } catch (SQLException | RuntimeException e) {
        // The transaction has ended, and a broken connection does not change its outcome.
      }
    }
  }

  /** If the rollback fails, aborts the connection so that the database rolls back. */
  static void rollBack(Connection tx, Throwable thrown) {
    try {
      tx.rollback();
    } catch (SQLException e) {
      Suppressed.addFailedRollback(thrown, e);
      try {
        tx.abort(Runnable::run);
      } catch (SQLException broken) {
        Suppressed.addFailedRollback(thrown, broken);
      }
    }
  }
}
