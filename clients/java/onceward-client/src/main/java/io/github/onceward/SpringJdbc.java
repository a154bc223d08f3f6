package io.github.onceward;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Runs the transaction of {@code inTx} through Spring, so that {@code JdbcTemplate} joins it. */
final class SpringJdbc {
  private static final String USE_ONCE =
      "inTx runs a JDBC transaction, which JPA cannot join: use @Once(inTx = true) from"
          + " onceward-spring-boot-starter, or onceIn in a @Transactional method";

  private SpringJdbc() {}

  /** Always a new transaction on a new connection: the caller's work is never committed. */
  static <T> T inTransaction(DataSource database, TxEffect<T, ?> work) throws Exception {
    DataSourceTransactionManager manager = new DataSourceTransactionManager(database);
    manager.setRollbackOnCommitFailure(true);
    // This manager would adopt the connection of a JPA transaction instead of suspending it.
    Map<Object, Object> suspended =
        unbind(resource ->
            resource instanceof ConnectionHolder holder && !holder.isSynchronizedWithTransaction());
    try {
      TransactionStatus status =
          manager.getTransaction(
              new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_REQUIRES_NEW));
      suspended.putAll(unbind(SpringJdbc::isOrmSession));
      T value;
      try {
        value = withoutOrm(DataSourceUtils.getConnection(manager.getDataSource()), work);
      } catch (Throwable thrown) {
        try {
          manager.rollback(status);
        } catch (RuntimeException e) {
          Suppressed.addFailedRollback(thrown, e);
        }
        throw thrown;
      }
      manager.commit(status);
      return value;
    } finally {
      suspended.forEach(TransactionSynchronizationManager::bindResource);
    }
  }

  /** An entity manager accepts writes in a JDBC transaction, and never flushes them. */
  private static <T> T withoutOrm(Connection tx, TxEffect<T, ?> work) throws Exception {
    T value;
    try {
      value = work.run(tx);
    } catch (IllegalTransactionStateException | CannotCreateTransactionException e) {
      throw new IllegalStateException(USE_ONCE + ". Spring reported: " + e.getMessage(), e);
    }
    if (TransactionSynchronizationManager.getResourceMap().values().stream()
        .anyMatch(SpringJdbc::isOrmSession)) {
      throw new IllegalStateException(USE_ONCE);
    }
    return value;
  }

  private static boolean isOrmSession(Object resource) {
    return resource.getClass().getName().startsWith("org.springframework.orm.");
  }

  private static Map<Object, Object> unbind(Predicate<Object> matches) {
    Map<Object, Object> resources =
        new HashMap<>(TransactionSynchronizationManager.getResourceMap());
    resources.values().removeIf(matches.negate());
    resources.keySet().forEach(TransactionSynchronizationManager::unbindResourceIfPossible);
    return resources;
  }

  /**
   * After a caught SQL error PostgreSQL turns COMMIT into ROLLBACK, and Spring reports a commit.
   */
  static void checkNotAborted() {
    for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
      if (resource instanceof ConnectionHolder holder && holder.getConnectionHandle() != null) {
        try (Statement statement = holder.getConnection().createStatement()) {
          if (EffectRow.isPostgres(holder.getConnection())) {
            statement.execute("SELECT 1");
          }
        } catch (SQLException e) {
          throw new OncewardException("the transaction cannot commit: " + e.getMessage(), e);
        }
      }
    }
  }
}
