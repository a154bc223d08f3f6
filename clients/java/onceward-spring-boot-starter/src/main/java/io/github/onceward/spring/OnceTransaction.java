package io.github.onceward.spring;

import io.github.onceward.Attempt;
import io.github.onceward.TxEffect;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.PropertyAccessorFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.DefaultTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.StringUtils;
import org.springframework.util.function.SingletonSupplier;

/** The transaction of {@code @Once(inTx = true)}, with the settings of {@code @Transactional}. */
final class OnceTransaction {
  /** With any other propagation the method would leave the transaction that has the row. */
  private static final Set<Integer> JOINING =
      Set.of(
          TransactionDefinition.PROPAGATION_REQUIRED, TransactionDefinition.PROPAGATION_MANDATORY);

  private final TransactionAttribute definition;
  private final Supplier<PlatformTransactionManager> manager;
  private final Supplier<DataSource> database;

  OnceTransaction(Method method, Class<?> owner, BeanFactory beans) {
    definition =
        Objects.requireNonNullElseGet(
            new AnnotationTransactionAttributeSource(false).getTransactionAttribute(method, owner),
            DefaultTransactionAttribute::new);
    if (!JOINING.contains(definition.getPropagationBehavior()) || definition.isReadOnly()) {
      throw new IllegalStateException(
          "@Once on "
              + method
              + ": inTx needs a writable @Transactional with propagation REQUIRED or MANDATORY");
    }
    String qualifier = definition.getQualifier();
    manager =
        SingletonSupplier.of(
            () ->
                StringUtils.hasText(qualifier)
                    ? BeanFactoryAnnotationUtils.qualifiedBeanOfType(
                        beans, PlatformTransactionManager.class, qualifier)
                    : beans.getBean(PlatformTransactionManager.class));
    database = SingletonSupplier.of(() -> dataSourceOf(manager.get()));
  }

  /** The JDBC, JPA and Hibernate managers have this property, but no common interface. */
  private static DataSource dataSourceOf(PlatformTransactionManager manager) {
    BeanWrapper properties = PropertyAccessorFactory.forBeanPropertyAccess(manager);
    if (properties.isReadableProperty("dataSource")
        && properties.getPropertyValue("dataSource") instanceof DataSource found) {
      return found;
    }
    throw new IllegalStateException(
        "@Once(inTx = true) needs a JDBC or JPA transaction manager, but found " + manager);
  }

  Object run(Attempt attempt, Type type, Callable<Object> method, String... part) throws Exception {
    TransactionStatus status;
    try {
      status = manager.get().getTransaction(definition);
    } catch (RuntimeException e) {
      attempt.transactionFailed();
      throw e;
    }
    TxEffect<Object, Exception> flushed =
        tx -> {
          Object returned = method.call();
          status.flush(); // JPA sets generated fields now, and the stored result must have them.
          return returned;
        };
    Object value;
    try {
      if (!TransactionSynchronizationManager.hasResource(database.get())) {
        throw new IllegalStateException(
            "@Once(inTx = true) needs a JpaDialect that exposes the JDBC connection");
      }
      value = attempt.onceIn(DataSourceUtils.getConnection(database.get()), type, flushed, part);
    } catch (Throwable thrown) {
      try {
        manager.get().rollback(status);
      } catch (RuntimeException e) {
        attempt.transactionFailed();
        thrown.addSuppressed(e);
      }
      throw thrown;
    }
    try {
      manager.get().commit(status);
    } catch (RuntimeException e) {
      attempt.transactionFailed();
      throw e;
    }
    return value;
  }
}
