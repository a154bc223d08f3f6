package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.onceward.v1.Record;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.LockModeType;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.RowCallbackHandler;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.event.TransactionalApplicationListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** A method in {@code afterCommit} debits, charges and credits. Its provider fails once. */
class AfterCommitTest {
  private static final int DEBIT = 1;
  private static final int CREDIT = 2;
  private static final int OTHER = 3;

  private final String ref = UUID.randomUUID().toString();
  private final List<Object> received = new ArrayList<>();
  private ConfigurableApplicationContext app;
  private JdbcTemplate jdbc;
  private TransactionTemplate transaction;
  private int failures = 1;
  private int charges;

  private void start(String properties) {
    app = Ledger.start(properties.split(" "));
    jdbc = new JdbcTemplate(app.getBean(DataSource.class));
    transaction = new TransactionTemplate(app.getBean(PlatformTransactionManager.class));
    if (app.getEnvironment().containsProperty("unwatched")) {
      app.getBean(JdbcTransactionManager.class).getTransactionExecutionListeners().clear();
    }
  }

  @AfterEach
  void stop() {
    app.close();
  }

  private void afterCommit(Runnable callback) {
    transaction.executeWithoutResult(status -> register(callback));
  }

  private static void register(Runnable callback) {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            callback.run();
          }
        });
  }

  private TransactionTemplate separate() {
    var separate = new TransactionTemplate(transaction.getTransactionManager());
    separate.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    return separate;
  }

  private void insert(int cents) {
    jdbc.update("INSERT INTO payments (ref, cents) VALUES (?, ?)", ref, cents);
  }

  private void work() {
    insert(DEBIT);
    if (failures-- > 0) {
      throw new IllegalStateException("the provider is unavailable");
    }
    charges++;
    if (app.containsBean("jpa")) {
      entities().persist(new Payment(new Order(ref, CREDIT)));
    } else {
      insert(CREDIT);
    }
  }

  private EntityManager entities() {
    return SharedEntityManagerCreator.createSharedEntityManager(
        app.getBean(EntityManagerFactory.class));
  }

  private void book() {
    book(ref, this::work);
  }

  private void book(String key, Runnable body) {
    Ledger.body = body;
    app.getBean(Ledger.Methods.class).book(key, List.of(new Order(key, 1)));
  }

  private void assertFails(Runnable call) {
    Exception thrown = assertThrows(IllegalStateException.class, call::run);
    assertEquals("the provider is unavailable", thrown.getMessage());
  }

  private void assertOneCharge(Integer... amounts) {
    assertEquals(List.of(amounts), Ledger.amounts(ref));
    assertEquals(1, charges);
  }

  private void assertUnfinished() {
    assertEquals(Record.State.UNKNOWN, Shop.stateOf("book", ref));
  }

  private void assertRetryBooksOnce(Runnable callback) {
    assertFails(() -> afterCommit(callback));
    assertEquals(List.of(), Ledger.amounts(ref));
    afterCommit(callback);
    afterCommit(callback);
    Shop.forget("book", ref);
    afterCommit(callback);
    assertOneCharge(DEBIT, CREDIT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true"})
  void theCallersRetryBooksOnceAndPublishesOnlyTheCommittedEvent(String properties) {
    start(properties);
    app.addApplicationListener(TransactionalApplicationListener.forPayload(received::add));
    Runnable body =
        () -> {
          app.publishEvent(failures > 0 ? "failed" : "booked");
          work();
        };
    assertRetryBooksOnce(() -> book(ref, body));
    assertEquals(List.of("booked"), received);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true"})
  void aRetryAnnotationRollsBackEachTry(String properties) {
    start(properties);
    Ledger.body = this::work;
    afterCommit(() -> app.getBean(Ledger.Methods.class).retried(ref));
    assertOneCharge(DEBIT, CREDIT);
  }

  @Test
  void aHundredCreditsAddUpAlthoughEachCallerHasLoadedTheEntity() {
    start("jpa=true pool-size=5");
    long id = Shop.bean(Payments.class).save(new Payment(new Order(ref, 1))).getId();
    Runnable credit =
        () -> entities().find(Payment.class, id, LockModeType.PESSIMISTIC_WRITE).cents += 10;
    Runnable caller =
        () -> {
          entities().find(Payment.class, id);
          afterCommit(() -> book(UUID.randomUUID().toString(), credit));
        };
    try (var threads = Executors.newFixedThreadPool(4)) {
      for (int count = 0; count < 100; count++) {
        threads.execute(() -> transaction.executeWithoutResult(status -> caller.run()));
      }
    }
    assertEquals(List.of(1001), Ledger.amounts(ref));
  }

  @Test
  void anEntityIsRejectedBeforeTheMethodRuns() {
    start("jpa=true");
    Ledger.body = this::work;
    Payment payment = new Payment(new Order(ref, 1));
    Shop.assertRejected(
        "only simple values",
        () -> afterCommit(() -> app.getBean(Ledger.Methods.class).book(ref, payment)));
    assertRetryBooksOnce(this::book);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true"})
  void aFailedCallStaysUnfinishedIfARetrySkipsTheCallback(String properties) {
    start(properties);
    Runnable order =
        () -> {
          insert(OTHER);
          register(this::book);
        };
    assertFails(() -> book(ref + " order", order));
    book(ref + " order", order);
    assertEquals(List.of(OTHER), Ledger.amounts(ref));
    assertUnfinished();

    book(ref + " next order", order);
    assertOneCharge(OTHER, OTHER, DEBIT, CREDIT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"auto-commit=false", "jpa=true auto-commit=false"})
  void aPoolWithoutAutoCommitNeedsATransactionAroundTheCallback(String properties) {
    start(properties);
    failures = 0;
    Runnable callback =
        () -> {
          insert(OTHER);
          book();
        };
    Shop.assertRejected("REQUIRES_NEW", () -> afterCommit(callback));
    assertEquals(List.of(), Ledger.amounts(ref));
    assertUnfinished();

    afterCommit(() -> separate().executeWithoutResult(status -> callback.run()));
    assertOneCharge(OTHER, DEBIT, CREDIT);
  }

  @Test
  void itIsRejectedIfOpenInViewKeepsEntitiesThatCouldOverwriteIt() {
    start("jpa=true");
    long id = Shop.bean(Payments.class).save(new Payment(new Order(ref, OTHER))).getId();
    var factory = app.getBean(EntityManagerFactory.class);
    try (EntityManager view = factory.createEntityManager()) {
      TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
      afterCommit(() -> book(ref + " without entities", () -> insert(OTHER)));
      view.find(Payment.class, id);
      Shop.assertRejected("open-in-view=false", () -> afterCommit(this::book));
    } finally {
      TransactionSynchronizationManager.unbindResource(factory);
    }
    assertEquals(List.of(OTHER, OTHER), Ledger.amounts(ref));
  }

  @Test
  void aFailureKeepsTheCallbacksOwnWrites() {
    start("jpa=false");
    afterCommit(() -> {
      insert(OTHER);
      assertFails(this::book);
      book();
      insert(OTHER);
    });
    assertOneCharge(OTHER, DEBIT, CREDIT, OTHER);
  }

  @Test
  void itWritesAfterAReadOnlyTransaction() {
    start("jpa=true");
    transaction.setReadOnly(true);
    assertRetryBooksOnce(this::book);
  }

  @Test
  void aTemplateThatJoinsTheCommittedTransactionDoesNotHideTheCommit() {
    start("jpa=false");
    assertRetryBooksOnce(() -> transaction.executeWithoutResult(status -> book()));
  }

  @Test
  void aManagerThatIsNoBeanDoesNotHideTheCommit() {
    start("jpa=false");
    transaction = new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()));
    assertRetryBooksOnce(this::book);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "unwatched=true"})
  void anInnerMethodIsRolledBackWithTheOuterOne(String properties) {
    start(properties);
    Runnable outer =
        () -> {
          book(ref + " inner", () -> insert(OTHER));
          work();
        };
    assertFails(() -> afterCommit(() -> book(ref, outer)));
    assertEquals(List.of(), Ledger.amounts(ref));
  }

  @Test
  void aTransactionOnAnotherDatabaseDoesNotHideTheCommit() {
    start("pool-size=3");
    var other = new JdbcTransactionManager(new DelegatingDataSource(jdbc.getDataSource()));
    assertRetryBooksOnce(() -> new TransactionTemplate(other).executeWithoutResult(s -> book()));
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true", "unwatched=true"})
  void itJoinsATransactionThatTheCallbackHasBegun(String properties) {
    start(properties);
    failures = 0;
    afterCommit(() ->
        separate()
            .executeWithoutResult(status -> {
              book();
              status.setRollbackOnly();
            }));
    assertEquals(List.of(), Ledger.amounts(ref));
    assertEquals(1, charges);
  }

  @Test
  void aLaterSqlErrorKeepsTheRows() {
    start("jpa=false");
    failures = 0;
    Runnable failing =
        () -> {
          book();
          jdbc.execute("SELECT 1 / 0");
        };
    assertThrows(DataAccessException.class, () -> afterCommit(failing));
    afterCommit(this::book);
    assertOneCharge(DEBIT, CREDIT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true"})
  void aCallbackThatATestTriggersStaysInTheTestsTransaction(String properties) {
    start(properties);
    failures = 0;
    transaction.executeWithoutResult(status -> {
      TransactionSynchronizationUtils.triggerAfterCommit();
      book();
      status.setRollbackOnly();
    });
    assertEquals(List.of(List.of(), 1), List.of(Ledger.amounts(ref), charges));
  }

  @Test
  void aProxiedManagerDoesNotFailTheStartup() {
    start("proxied=true");
    assertTrue(app.isRunning());
  }

  @Test
  void theCallbacksCursorStaysOpen() {
    start("jpa=false");
    jdbc.setFetchSize(1);
    assertRetryBooksOnce(
        () -> jdbc.query("SELECT generate_series(1, 3)", (RowCallbackHandler) row -> book()));
  }
}
