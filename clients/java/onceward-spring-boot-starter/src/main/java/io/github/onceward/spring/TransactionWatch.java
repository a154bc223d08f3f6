package io.github.onceward.spring;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Listens to the transaction managers for what Spring does not report: that the current transaction
 * has already committed, and what becomes of the caller's JPA entities when it ends.
 */
final class TransactionWatch implements BeanPostProcessor {
  /** By the holder of a connection or persistence context. Open-in-view has one per request. */
  private static final Map<Object, State> STATES = Collections.synchronizedMap(new WeakHashMap<>());

  private static final String CALLBACKS = TransactionSynchronizationUtils.class.getName();

  /** The classes that may have begun a transaction inside a callback. */
  private static final Set<String> BEGINNERS =
      Set.of(
          TransactionTemplate.class.getName(),
          TransactionAspectSupport.class.getName(),
          OnceTransaction.class.getName());

  /** Its callbacks run before the application's. */
  private static final class State implements TransactionSynchronization, PriorityOrdered {
    boolean isInAfterCommit;

    /** Whether the persistence context outlives its transactions, as with open-in-view. */
    boolean isLongLived;

    /** Whether the persistence context had entities when a transaction began. */
    boolean hasLoaded;

    boolean hasDetached;

    @Override
    public int getOrder() {
      return HIGHEST_PRECEDENCE;
    }

    @Override
    public void afterCommit() {
      isInAfterCommit = true;
    }

    @Override
    public void afterCompletion(int status) {
      isInAfterCommit = false;
    }
  }

  /**
   * In {@code afterCommit} a method would join a transaction that no commit or rollback follows.
   */
  static boolean isInAfterCommit(Object manager) {
    Object holder = holderOf(manager);
    if (holder == null) {
      return false;
    }
    State state = STATES.get(holder);
    return state == null ? isCalledByCallback() : state.isInAfterCommit;
  }

  /** A manager that is not a bean has no listener, so only the stack shows its callbacks. */
  private static boolean isCalledByCallback() {
    return StackWalker.getInstance()
        .walk(frames ->
            frames
                .dropWhile(frame -> frame.getClassName().startsWith("io.github.onceward.spring."))
                .filter(frame ->
                    BEGINNERS.contains(frame.getClassName())
                        || frame.getClassName().equals(CALLBACKS))
                .limit(1)
                .anyMatch(frame -> frame.getMethodName().equals("invokeAfterCommit")));
  }

  /** Whether a rollback has detached entities that were loaded before its transaction began. */
  static boolean hasDetachedEntities(Object manager) {
    State state = STATES.get(holderOf(manager));
    return state != null && state.hasDetached;
  }

  /** Whether a later transaction will find the entities that the current one has. */
  static boolean keepsEntities(Object manager) {
    State state = STATES.get(holderOf(manager));
    return state != null && state.isLongLived && mayHaveEntities(holderOf(manager));
  }

  private static Object holderOf(Object manager) {
    Object factory =
        manager instanceof ResourceTransactionManager found ? found.getResourceFactory() : null;
    return factory == null ? null : TransactionSynchronizationManager.getResource(factory);
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      try {
        // The list may be immutable.
        List<TransactionExecutionListener> listeners =
            new ArrayList<>(manager.getTransactionExecutionListeners());
        listeners.add(new Listener(manager));
        manager.setTransactionExecutionListeners(listeners);
      } catch (RuntimeException e) {
        // A mock or a class proxy has no list, which must not fail the startup.
      }
    }
    return bean;
  }

  private record Listener(Object manager) implements TransactionExecutionListener {
    private State state() {
      Object holder = holderOf(manager);
      return holder == null ? new State() : STATES.computeIfAbsent(holder, key -> new State());
    }

    @Override
    public void beforeBegin(TransactionExecution transaction) {
      Object holder = holderOf(manager);
      if (holder != null
          && !(holder instanceof ConnectionHolder)
          && transaction.isNewTransaction()) {
        state().isLongLived = true;
        state().hasLoaded |= mayHaveEntities(holder);
      }
    }

    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      state();
    }

    /** Only a real commit comes here, unlike a test that triggers the callbacks itself. */
    @Override
    public void beforeCommit(TransactionExecution transaction) {
      if (transaction.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(state());
      }
    }

    @Override
    public void afterCommit(TransactionExecution transaction, Throwable failure) {
      if (failure != null) {
        afterRollback(transaction, null);
      }
    }

    @Override
    public void afterRollback(TransactionExecution transaction, Throwable failure) {
      State state = state();
      state.hasDetached |= state.hasLoaded && transaction.isNewTransaction();
    }
  }

  /** Hibernate's public statistics do not count lazy proxies. */
  private static boolean mayHaveEntities(Object holder) {
    try {
      Map<?, ?> entities =
          ((EntityManagerHolder) holder)
              .getEntityManager()
              .unwrap(SessionImplementor.class)
              .getPersistenceContext()
              .getEntityHoldersByKey();
      return entities != null && !entities.isEmpty();
    } catch (RuntimeException | LinkageError e) {
      return true; // Another provider.
    }
  }
}
