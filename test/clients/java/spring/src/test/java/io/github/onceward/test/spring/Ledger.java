package io.github.onceward.test.spring;

import com.zaxxer.hikari.HikariDataSource;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Primary;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.EnableRetry;
import org.springframework.retry.annotation.Retryable;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** An application for the tests that need other settings than {@link Shop}. */
@EnableRetry
@EnableTransactionManagement
class Ledger {
  /** The body of the methods, which cannot take it as an argument. */
  static volatile Runnable body;

  /** Lazy, so that its first use can be inside a transaction that has already begun. */
  @Lazy
  static class Methods {
    @Once(operation = "book", key = "#key", inTx = true)
    public void book(String key, Object argument) {
      body.run();
    }

    @Once(operation = "book", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    public void retried(String key) {
      body.run();
    }

    /** No such manager exists, which must not fail the startup. */
    @Once(operation = "book", key = "#key", inTx = true)
    @Transactional("missing")
    public void unused(String key) {}
  }

  static AnnotationConfigApplicationContext start(String... properties) {
    Shop.context(); // Creates the tables.
    var context = new AnnotationConfigApplicationContext();
    TestPropertyValues.of("onceward.lease-time=1h", "onceward.wait-at-most=1m")
        .and(properties)
        .applyTo(context);
    context.register(Ledger.class, Methods.class, OncewardAutoConfiguration.class);
    context.refresh();
    return context;
  }

  /** The committed amounts, in the order of their inserts. */
  static List<Integer> amounts(String ref) {
    return Shop.bean(JdbcTemplate.class)
        .queryForList("SELECT cents FROM payments WHERE ref = ? ORDER BY id", Integer.class, ref);
  }

  @Bean
  HikariDataSource pool(Environment environment) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(System.getenv("TEST_DATABASES").split(" ")[0]);
    pool.setMaximumPoolSize(environment.getProperty("pool-size", Integer.class, 2));
    pool.setAutoCommit(environment.getProperty("auto-commit", Boolean.class, true));
    return pool;
  }

  @Bean
  JdbcTransactionManager jdbc(DataSource pool, Environment environment) {
    var manager = new JdbcTransactionManager(pool);
    if (!environment.containsProperty("proxied")) {
      return manager;
    }
    var factory = new ProxyFactory(manager);
    factory.setProxyTargetClass(true);
    return (JdbcTransactionManager) factory.getProxy();
  }

  @Bean
  @ConditionalOnProperty("jpa")
  LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource pool) {
    var factory = new LocalContainerEntityManagerFactoryBean();
    factory.setDataSource(pool);
    factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    factory.setManagedTypes(PersistenceManagedTypes.of(Payment.class.getName()));
    return factory;
  }

  @Bean
  @Primary
  @ConditionalOnProperty("jpa")
  JpaTransactionManager jpa(EntityManagerFactory factory) {
    return new JpaTransactionManager(factory);
  }
}
