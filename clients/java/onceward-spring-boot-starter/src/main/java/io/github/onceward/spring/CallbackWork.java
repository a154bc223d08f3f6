package io.github.onceward.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.concurrent.Callable;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The database transaction that the statements of {@code afterCommit} callbacks open on a JDBC
 * connection. A method joins it, because a transaction of its own would end the callback's locks,
 * local settings and cursors, or need a second connection.
 */
final class CallbackWork {
  private final ConnectionHolder holder;
  private boolean hasRun;

  CallbackWork(ConnectionHolder holder) {
    this.holder = holder;
  }

  /**
   * Rolls the method's writes back if it fails. Spring's own savepoints would also fail a method
   * that succeeds, once any joined transaction is marked as rollback-only.
   */
  Object run(Callable<Object> method) throws Exception {
    Connection connection = holder.getConnection();
    Savepoint savepoint;
    try {
      savepoint = connection.setSavepoint();
    } catch (SQLException e) {
      return method.call(); // The driver has no savepoints, or the first statement fails too.
    }
    hasRun = true;
    TransactionSynchronizationManager.getSynchronizations().forEach(s -> s.savepoint(savepoint));
    try {
      return method.call();
    } catch (Throwable thrown) {
      TransactionSynchronizationManager.getSynchronizations()
          .forEach(each -> each.savepointRollback(savepoint));
      try {
        connection.rollback(savepoint);
      } catch (SQLException e) {
        thrown.addSuppressed(e);
      }
      throw thrown;
    } finally {
      try {
        connection.releaseSavepoint(savepoint);
      } catch (SQLException e) {
        // MySQL drops a savepoint at an implicit commit, and some drivers release none.
      }
    }
  }

  /**
   * Spring would at most restore auto-commit, after the results are stored. It logs a failure of
   * this commit. The results are stored even then, or each duplicate would repeat a charge.
   */
  void commit() {
    if (!hasRun) {
      return;
    }
    try {
      Connection connection = holder.getConnection();
      connection.setSavepoint(); // After an SQL error, PostgreSQL turns COMMIT into ROLLBACK.
      connection.commit();
    } catch (SQLException e) {
      throw new TransactionSystemException("cannot commit the writes of afterCommit", e);
    }
  }
}
