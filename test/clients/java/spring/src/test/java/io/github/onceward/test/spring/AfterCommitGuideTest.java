package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.spring.Once;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.LockModeType;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The two ways in which spring.md calls a method after a commit that has loaded its entity. */
class AfterCommitGuideTest {
  @Entity
  @Table(name = "wallets")
  static class Wallet {
    @Id long id;
    int cents;
    boolean isOpen;
  }

  public record Refund(UUID id, long wallet, int cents) {}

  /** spring.md shows these methods; test/clients/java/program.ci.test.ts checks that it does. */
  static class Refunds {
    @PersistenceContext EntityManager entities;
    @Autowired ApplicationEventPublisher events;

    @Transactional
    public void approve(Refund refund) {
      if (entities.find(Wallet.class, refund.wallet()).isOpen) {
        events.publishEvent(refund);
      }
    }

    @TransactionalEventListener
    @Once(operation = "refund", key = "#refund.id", inTx = true)
    public void credit(Refund refund) {
      Wallet wallet = entities.find(Wallet.class, refund.wallet(), LockModeType.PESSIMISTIC_WRITE);
      wallet.cents += refund.cents();
    }
  }

  static class Callbacks {
    @PersistenceContext EntityManager entities;
    @Autowired Refunds refunds;

    @Transactional
    public void approve(Refund refund, Runnable callback) {
      entities.find(Wallet.class, refund.wallet());
      TransactionSynchronizationManager.registerSynchronization(
          new TransactionSynchronization() {
            @Override
            public void afterCommit() {
              callback.run();
            }
          });
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    public void credit(Refund refund) {
      refunds.credit(refund);
    }
  }

  @RegisterExtension final Warnings log = new Warnings();
  private final ExecutorService threads = Executors.newFixedThreadPool(4);
  private final ConfigurableApplicationContext app =
      Ledger.start(List.of(Refunds.class, Callbacks.class), "jpa=true", "pool-size=5");

  @AfterEach
  void stop() {
    threads.shutdownNow();
    app.close();
  }

  /** Approves 100 refunds of 10 cents, each twice. */
  private void assertNoUpdateIsLost(Consumer<Refund> approve) {
    JdbcTemplate jdbc = Shop.bean(JdbcTemplate.class);
    jdbc.execute("CREATE TABLE IF NOT EXISTS wallets (id BIGSERIAL, cents INT, isOpen BOOLEAN)");
    long id =
        jdbc.queryForObject(
            "INSERT INTO wallets VALUES (DEFAULT, 0, true) RETURNING id", Long.class);
    Stream.generate(() -> new Refund(UUID.randomUUID(), id, 10))
        .limit(100)
        .map(refund ->
            CompletableFuture.runAsync(() -> List.of(refund, refund).forEach(approve), threads))
        .toList()
        .forEach(CompletableFuture::join);
    assertEquals(
        1000, jdbc.queryForObject("SELECT cents FROM wallets WHERE id = ?", Integer.class, id));
    assertEquals(List.of(), log.messages);
  }

  @Test
  void theDocumentedListenerLosesNoUpdateOnFourThreads() {
    assertNoUpdateIsLost(app.getBean(Refunds.class)::approve);
  }

  @Test
  void aCallingMethodWithRequiresNewLosesNoUpdateOnFourThreads() {
    Callbacks callbacks = app.getBean(Callbacks.class);
    assertNoUpdateIsLost(refund -> callbacks.approve(refund, () -> callbacks.credit(refund)));
  }
}
