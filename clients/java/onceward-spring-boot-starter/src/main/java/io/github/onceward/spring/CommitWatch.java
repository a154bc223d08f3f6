package io.github.onceward.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Follows one transaction. During {@code afterCommit}, Spring still reports it as active and lets a
 * method join it, although no commit or rollback will follow.
 */
final class CommitWatch implements TransactionSynchronization {
  /** The transactions that are in {@code afterCommit}, by their resource holder. */
  private static final Map<Object, CommitWatch> COMMITTED = new ConcurrentHashMap<>();

  /** The manager's DataSource or EntityManagerFactory. */
  private final Object factory;

  private final Object holder;
  private final boolean isReadOnly;
  private boolean wasOpen;
  private boolean hasSavepoint;
  private boolean isJoined;

  private CommitWatch(Object factory, Object holder, boolean isReadOnly) {
    this.factory = factory;
    this.holder = holder;
    this.isReadOnly = isReadOnly;
  }

  /** Follows the transactions that the manager begins from now on. */
  static synchronized void install(PlatformTransactionManager manager) {
    if (manager instanceof AbstractPlatformTransactionManager found
        && manager instanceof ResourceTransactionManager resources) {
      // The list may be immutable, or in use on another thread.
      List<TransactionExecutionListener> listeners =
          new ArrayList<>(found.getTransactionExecutionListeners());
      if (listeners.stream().noneMatch(Listener.class::isInstance)) {
        listeners.add(0, new Listener(resources));
        found.setTransactionExecutionListeners(listeners);
      }
    }
  }

  private record Listener(ResourceTransactionManager manager)
      implements TransactionExecutionListener {
    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      Object holder = holderOf(manager);
      if (failure == null
          && holder != null
          && transaction.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(
            new CommitWatch(manager.getResourceFactory(), holder, transaction.isReadOnly()));
      }
    }
  }

  private static Object holderOf(PlatformTransactionManager manager) {
    return manager instanceof ResourceTransactionManager resources
        ? TransactionSynchronizationManager.getResource(resources.getResourceFactory())
        : null;
  }

  /** Null unless the transaction that the manager would join has already committed. */
  static CommitWatch committed(PlatformTransactionManager manager) {
    Object holder = holderOf(manager);
    return holder == null ? null : COMMITTED.get(holder);
  }

  /** Before the application's callbacks. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void afterCommit() {
    wasOpen = holder instanceof ConnectionHolder jdbc && jdbc.isOpen();
    hasSavepoint = false;
    COMMITTED.put(holder, this);
  }

  @Override
  public void savepoint(Object savepoint) {
    hasSavepoint = true;
  }

  @Override
  public void afterCompletion(int status) {
    COMMITTED.remove(holder);
    // This precedes the storing of the results. Spring would at most restore auto-commit, later.
    if (isJoined && holder instanceof ConnectionHolder jdbc) {
      try {
        jdbc.getConnection().commit();
      } catch (SQLException e) {
        throw new TransactionSystemException("cannot commit the writes of afterCommit", e);
      }
    }
  }

  /**
   * Whether the method must join the callback's work, because a commit could end the callback's
   * locks, local settings, savepoints or cursors. That work is then committed after the callbacks.
   */
  boolean joinIfInUse() {
    boolean isInUse =
        holder instanceof ConnectionHolder jdbc
            && (hasSavepoint || jdbc.isOpen() && !wasOpen || !isIdle(jdbc.getConnection()));
    isJoined |= isInUse;
    return isInUse;
  }

  /** False if a statement has run since the commit, or if the database cannot tell. */
  private boolean isIdle(Connection connection) {
    try (Statement statement = connection.createStatement()) {
      if (connection.getAutoCommit() || isReadOnly && connection.isReadOnly()) {
        return true; // Nothing is open, or the method will use another connection.
      }
      // Inside a transaction, PostgreSQL's driver rejects the first of these and MySQL the second.
      connection.setReadOnly(false);
      statement.execute("SET TRANSACTION READ WRITE");
      connection.commit();
      return true;
    } catch (SQLException e) {
      return false;
    }
  }

  /**
   * Lets the manager begin its next transactions on the committed one's connection, because the
   * pool may have no other. A read-only transaction keeps its connection.
   *
   * @return the action that undoes this
   */
  Runnable lendConnection(PlatformTransactionManager manager, DataSource database) {
    Object idle =
        holder instanceof ConnectionHolder jdbc
            ? idleHolder(jdbc.getConnection())
            : !isReadOnly && CallerEntities.HAS_JPA ? Jpa.idleHolder(manager, holder) : null;
    if (idle == null) {
      return () -> {};
    }
    Map<Object, Object> ended = new HashMap<>();
    for (Object key : List.of(factory, database)) {
      ended.computeIfAbsent(key, TransactionSynchronizationManager::unbindResourceIfPossible);
    }
    TransactionSynchronizationManager.bindResource(factory, idle);
    return () -> {
      TransactionSynchronizationManager.unbindResourceIfPossible(factory);
      ended.forEach(TransactionSynchronizationManager::bindResource);
    };
  }

  private ConnectionHolder idleHolder(Connection connection) {
    try {
      // Some drivers ignore the hint.
      return isReadOnly && connection.isReadOnly() ? null : new ConnectionHolder(connection);
    } catch (SQLException e) {
      throw new CannotCreateTransactionException("cannot begin a transaction in afterCommit", e);
    }
  }

  /** Loaded only if the application has JPA. */
  private static final class Jpa {
    static Object idleHolder(PlatformTransactionManager manager, Object holder) {
      return manager instanceof JpaTransactionManager && holder instanceof EntityManagerHolder jpa
          ? new EntityManagerHolder(jpa.getEntityManager())
          : null;
    }
  }
}
