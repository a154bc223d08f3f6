package io.github.onceward.spring;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.springframework.core.PriorityOrdered;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Follows one transaction from its commit. During {@code afterCommit}, Spring still reports it as
 * active and lets a method join it, although no commit or rollback will follow.
 */
final class CommitWatch implements TransactionSynchronization, PriorityOrdered {
  /** The transactions that are in {@code afterCommit}, by their resource holder. */
  private static final Map<Object, CommitWatch> COMMITTED = new ConcurrentHashMap<>();

  /** Null unless the manager is a JDBC one. */
  final CallbackWork work;

  /** The manager's DataSource or EntityManagerFactory. */
  private final Object factory;

  private final Object holder;
  private final boolean isReadOnly;

  private CommitWatch(Object factory, Object holder, boolean isReadOnly) {
    this.factory = factory;
    this.holder = holder;
    this.isReadOnly = isReadOnly;
    work = holder instanceof ConnectionHolder jdbc ? new CallbackWork(jdbc) : null;
  }

  /** Follows the transactions that the manager commits from now on. */
  static synchronized void install(PlatformTransactionManager manager) {
    if (manager instanceof AbstractPlatformTransactionManager found
        && manager instanceof ResourceTransactionManager resources) {
      try {
        // The list may be immutable, or in use on another thread.
        List<TransactionExecutionListener> listeners =
            new ArrayList<>(found.getTransactionExecutionListeners());
        if (listeners.stream().noneMatch(Listener.class::isInstance)) {
          listeners.add(new Listener(resources));
          found.setTransactionExecutionListeners(listeners);
        }
      } catch (RuntimeException e) {
        // A mock or a class proxy has no list, which must not fail the startup.
      }
    }
  }

  private record Listener(ResourceTransactionManager manager)
      implements TransactionExecutionListener {
    /** Only a real commit comes here, unlike a test that triggers the callbacks itself. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
      Object holder = holderOf(manager);
      if (holder != null
          && transaction.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(
            new CommitWatch(manager.getResourceFactory(), holder, transaction.isReadOnly()));
      }
    }
  }

  private static Object holderOf(PlatformTransactionManager manager) {
    Object factory =
        manager instanceof ResourceTransactionManager found ? found.getResourceFactory() : null;
    return factory == null ? null : TransactionSynchronizationManager.getResource(factory);
  }

  /** Null unless the transaction that the manager would join has already committed. */
  static CommitWatch committed(PlatformTransactionManager manager) {
    Object holder = holderOf(manager);
    return holder == null ? null : COMMITTED.get(holder);
  }

  /** Before the application's callbacks, and before the client stores the results. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void afterCommit() {
    COMMITTED.put(holder, this);
  }

  @Override
  public void afterCompletion(int status) {
    COMMITTED.remove(holder, this);
    if (work != null) {
      work.commit();
    }
  }

  /**
   * Lets a JPA manager begin its next transactions on the committed one's connection, because the
   * pool may have no other. A read-only transaction keeps its connection.
   *
   * @return the action that undoes this, or null if nothing was lent
   */
  Runnable lendEntityManager(PlatformTransactionManager manager, DataSource database) {
    Object idle = !isReadOnly && CallerEntities.HAS_JPA ? Jpa.idleHolder(manager, holder) : null;
    if (idle == null) {
      return null;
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

  /** Loaded only if the application has JPA. */
  private static final class Jpa {
    static Object idleHolder(PlatformTransactionManager manager, Object holder) {
      return manager instanceof JpaTransactionManager && holder instanceof EntityManagerHolder jpa
          ? new EntityManagerHolder(jpa.getEntityManager())
          : null;
    }
  }
}
