package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Attempt;
import io.github.onceward.spring.Once;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.Retryable;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Compares a retried method on plain Spring, and with both values of restore-entities. */
class RestoreEntitiesTest {
  private static final GenericApplicationContext DEFAULT = Ledger.start("jpa=true");
  private static final GenericApplicationContext OFF =
      Ledger.start("jpa=true", "onceward.restore-entities=false");

  @AfterAll
  static void stop() {
    DEFAULT.close();
    OFF.close();
  }

  /** One request with open-in-view, for a payment of 100 cents. Its first mail fails. */
  private static final class Request {
    final String ref = UUID.randomUUID().toString();
    final long id = Shop.bean(Payments.class).save(new Payment(new Order(ref, 100))).getId();
    final Set<String> charges = new HashSet<>();
    final Ledger.Methods methods;
    final EntityManagerFactory factory;
    final EntityManager entities;
    int mails;

    Request(GenericApplicationContext app) {
      methods = app.getBean(Ledger.Methods.class);
      factory = app.getBean(EntityManagerFactory.class);
      entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
    }

    void mail() {
      if (mails++ == 0) {
        throw new IllegalStateException("the mail server is unavailable");
      }
    }

    Consumer<Payment> body(String name) {
      return payment -> {
        if (!name.equals("guard") || payment.cents == 100) {
          charges.add(name.equals("guard") ? UUID.randomUUID().toString() : ref);
          payment.cents++;
        }
        mail();
        if (!name.equals("change")) {
          entities.merge(payment);
        }
      };
    }

    String run(Consumer<Payment> controller) {
      try (EntityManager view = factory.createEntityManager()) {
        TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
        controller.accept(view.find(Payment.class, id));
      } finally {
        TransactionSynchronizationManager.unbindResource(factory);
      }
      return "charges=" + charges.size() + " " + Ledger.amounts(ref);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "change, charges=1 [100], charges=1 [101]",
    "change and save, charges=1 [102], charges=1 [101]",
    "guard, charges=1 [101], charges=2 [101]"
  })
  void falseEqualsPlainSpring(String name, String onPlainSpring, String byDefault) {
    Request plain = new Request(OFF);
    Request off = new Request(OFF);
    Request on = new Request(DEFAULT);
    assertEquals(
        List.of(onPlainSpring, onPlainSpring, byDefault),
        List.of(
            plain.run(payment -> plain.methods.retriedWithoutOnce(payment, plain.body(name))),
            off.run(payment -> off.methods.retried(off.ref, payment, off.body(name))),
            on.run(payment -> on.methods.retried(on.ref, payment, on.body(name)))));
  }

  @Entity
  @Table(name = "purchases")
  static class Purchase {
    @Id long id;
    int cents;
    String charge;
  }

  static class ProviderException extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** Charges once per key, and loses its first response. */
  static class Provider {
    final Map<String, Integer> charges = new HashMap<>();

    String charge(int cents, String key) {
      if (charges.put(key, cents) == null) {
        throw new ProviderException();
      }
      return "ch_1";
    }
  }

  /** spring.md shows this method; test/clients/java/program.ci.test.ts checks that it does. */
  static class Purchases {
    @PersistenceContext EntityManager entities;
    @Autowired Provider provider;

    @Once(operation = "pay", key = "#id", inTx = true, retryWindow = "23h")
    @Retryable(retryFor = ProviderException.class, backoff = @Backoff(100))
    public void pay(long id) {
      Purchase purchase = entities.find(Purchase.class, id);
      purchase.charge = provider.charge(purchase.cents, Attempt.current().downstreamKey("charge"));
    }
  }

  @Test
  void theDocumentedMethodChargesOnceAndSavesTheCharge() {
    JdbcTemplate jdbc = Shop.bean(JdbcTemplate.class);
    jdbc.execute("CREATE TABLE IF NOT EXISTS purchases (id BIGSERIAL, cents INT, charge TEXT)");
    long id =
        jdbc.queryForObject("INSERT INTO purchases (cents) VALUES (100) RETURNING id", Long.class);
    OFF.registerBean(Provider.class);
    OFF.registerBean(Purchases.class);
    for (int call = 0; call < 2; call++) {
      OFF.getBean(Purchases.class).pay(id);
    }
    assertEquals(List.of(100), List.copyOf(OFF.getBean(Provider.class).charges.values()));
    assertEquals(
        "ch_1", jdbc.queryForObject("SELECT charge FROM purchases WHERE id = ?", String.class, id));
  }
}
