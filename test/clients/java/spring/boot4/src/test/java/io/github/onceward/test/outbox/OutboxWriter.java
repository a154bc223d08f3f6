package io.github.onceward.test.outbox;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.LockModeType;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import tools.jackson.databind.json.JsonMapper;

/** Runs a block of docs/reference/outbox-orms.md. See Writer in test/clients/orms/writers.ts. */
@EnableTransactionManagement
class OutboxWriter {
  @Bean
  LocalContainerEntityManagerFactoryBean entityManagerFactory() {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(System.getenv("JDBC_URL"));
    var factory = new LocalContainerEntityManagerFactoryBean();
    factory.setDataSource(pool);
    factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    factory.setPackagesToScan(OutboxWriter.class.getPackageName());
    if (System.getenv("MIGRATE") != null) {
      factory.getJpaPropertyMap().put("hibernate.hbm2ddl.auto", "update");
    }
    return factory;
  }

  @Bean
  JpaTransactionManager transactionManager(EntityManagerFactory factory) {
    return new JpaTransactionManager(factory);
  }

  static class Caller {
    @PersistenceContext EntityManager entities;

    /** Amounts such as {@code 1+2} are several deposits in one transaction. */
    @Transactional
    public void call(Wallets wallets, String id, String amounts, String note) {
      entities.find(Wallet.class, id); // so that the wallet is already loaded
      for (var cents : amounts.split("\\+")) wallets.deposit(id, Long.parseLong(cents), note);
    }
  }

  public static void main(String[] args) throws Exception {
    var beans =
        new AnnotationConfigApplicationContext(OutboxWriter.class, Wallets.class, Caller.class);
    var writers = Executors.newFixedThreadPool(8);
    for (var line : Files.readAllLines(Path.of(args[0]))) {
      var fields = line.split("\t");
      writers.execute(() -> {
        try {
          beans
              .getBean(Caller.class)
              .call(beans.getBean(Wallets.class), fields[0], fields[1], fields[2]);
        } catch (RuntimeException error) {
          var cause = NestedExceptionUtils.getMostSpecificCause(error);
          System.out.println("failed: " + cause.toString().split("\n")[0]);
        }
      });
    }
    writers.shutdown();
    writers.awaitTermination(1, TimeUnit.HOURS);
  }
}

@Entity
@Table(name = "wallets")
class Wallet {
  @Id String id;
  long balance;
}

@Entity
@Table(schema = "events", name = "outbox")
class OutboxEvent {
  @Id
  @GeneratedValue(strategy = GenerationType.IDENTITY)
  Long id;

  @Column(columnDefinition = "text")
  String topic;

  @Column(columnDefinition = "text")
  String stream;

  @Column(columnDefinition = "text")
  String body;
}

@Service
class Wallets {
  record Deposited(long balance, String note, String wallet) {}

  @PersistenceContext EntityManager entities;

  @Transactional
  public void deposit(String id, long cents, String note) {
    var wallet = entities.find(Wallet.class, id);
    entities.flush();
    entities.refresh(wallet, LockModeType.PESSIMISTIC_WRITE);
    wallet.balance += cents;
    var event = new OutboxEvent();
    event.topic = "wallets";
    event.stream = id;
    event.body = JsonMapper.shared().writeValueAsString(new Deposited(wallet.balance, note, id));
    entities.persist(event);
  }
}
