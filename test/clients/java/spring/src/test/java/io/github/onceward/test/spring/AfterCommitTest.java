package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertLinesMatch;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.RowCallbackHandler;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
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

  @RegisterExtension final Warnings log = new Warnings();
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
  }

  @AfterEach
  void stop() {
    app.close();
  }

  private void afterCommit(Runnable callback) {
    transaction.executeWithoutResult(status ->
        TransactionSynchronizationManager.registerSynchronization(
            new TransactionSynchronization() {
              @Override
              public void afterCommit() {
                callback.run();
              }
            }));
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
    app.getBean(Ledger.Methods.class).book(ref, this::work);
  }

  private void assertFails(Runnable call) {
    Exception thrown = assertThrows(IllegalStateException.class, call::run);
    assertEquals("the provider is unavailable", thrown.getMessage());
  }

  private void assertOneCharge(Integer... amounts) {
    assertEquals(List.of(amounts), Ledger.amounts(ref));
    assertEquals(1, charges);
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
  @ValueSource(
      strings = {"jpa=false", "auto-commit=false", "jpa=true", "jpa=true auto-commit=false"})
  void theCallersRetryBooksOnceWithAPoolOfOne(String properties) {
    start(properties);
    assertRetryBooksOnce(this::book);
    assertEquals(app.containsBean("jpa") ? 1 : 0, log.messages.size());
  }

  @Test
  void withJpaEachMethodWarnsOnceOfTheSharedPersistenceContext() {
    start("jpa=true");
    Ledger.Methods methods = app.getBean(Ledger.Methods.class);
    for (int call = 0; call < 2; call++) {
      String key = ref + call;
      afterCommit(() -> methods.book(key + "a", () -> {}));
      afterCommit(() -> methods.retried(key + "b", key, unused -> {}));
    }
    String warning = ".*lost update.*@TransactionalEventListener.*REQUIRES_NEW.*";
    assertLinesMatch(List.of(".*book" + warning, ".*retried" + warning), log.messages);
  }

  @Test
  void withJpaARetryAnnotationRollsBackEachTry() {
    start("jpa=true");
    afterCommit(() -> app.getBean(Ledger.Methods.class).retried(ref, ref, unused -> work()));
    assertOneCharge(DEBIT, CREDIT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "auto-commit=false", "jpa=true"})
  void aFailureKeepsTheCallbacksOwnWrites(String properties) {
    start(properties);
    afterCommit(() -> {
      insert(OTHER);
      assertFails(this::book);
      book();
      insert(OTHER);
    });
    assertOneCharge(OTHER, DEBIT, CREDIT, OTHER);
  }

  private void listen() {
    app.addApplicationListener(TransactionalApplicationListener.forPayload(received::add));
  }

  private void bookAndPublish() {
    app.getBean(Ledger.Methods.class)
        .book(
            ref,
            () -> {
              app.publishEvent(failures > 0 ? "failed" : "booked");
              work();
            });
  }

  @Test
  void withJdbcAFailedRunsEventsAreReportedAsCommittedWithOneWarning() {
    start("jpa=false");
    listen();
    failures = 2;
    assertFails(() -> afterCommit(this::bookAndPublish));
    assertRetryBooksOnce(this::bookAndPublish);
    assertEquals(List.of("failed", "failed", "booked"), received);
    String warning = ".*book.*events as committed.*@TransactionalEventListener.*REQUIRES_NEW.*";
    assertLinesMatch(List.of(warning), log.messages);
  }

  @ParameterizedTest
  @ValueSource(strings = {"jpa=false", "jpa=true"})
  void inANewTransactionOnlyTheSuccessfulRunsEventIsReported(String manager) {
    start(manager + " pool-size=2");
    listen();
    var separate = new TransactionTemplate(app.getBean(PlatformTransactionManager.class));
    separate.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    assertRetryBooksOnce(() -> separate.executeWithoutResult(status -> bookAndPublish()));
    assertEquals(List.of("booked"), received);
    assertEquals(List.of(), log.messages);
  }

  @Test
  void anEventThatOnlyTheFailedRunPublishesStillArrives() {
    start("jpa=false");
    listen();
    Runnable body =
        () -> {
          if (failures > 0) {
            app.publishEvent("receipt");
          }
          work();
        };
    assertRetryBooksOnce(() -> app.getBean(Ledger.Methods.class).book(ref, body));
    assertEquals(List.of("receipt"), received);
  }

  @Test
  void theCallbacksOwnEventsCauseNoWarning() {
    start("jpa=false");
    listen();
    afterCommit(() -> {
      app.publishEvent("before");
      assertFails(this::book);
      bookAndPublish();
    });
    assertEquals(List.of("before", "booked"), received);
    assertEquals(List.of(), log.messages);
  }

  @Test
  void withJpaItTakesASecondConnectionAfterAReadOnlyTransaction() {
    start("jpa=true pool-size=2");
    transaction.setReadOnly(true);
    assertRetryBooksOnce(this::book);
    assertEquals(List.of(), log.messages);
  }

  @Test
  void aTransactionOnAnotherDatabaseDoesNotHideTheCommit() {
    start("pool-size=2");
    var other = new JdbcTransactionManager(new DelegatingDataSource(jdbc.getDataSource()));
    assertRetryBooksOnce(() -> new TransactionTemplate(other).executeWithoutResult(s -> book()));
  }

  @Test
  void itJoinsATransactionThatTheCallbackHasBegun() {
    start("pool-size=2");
    failures = 0;
    var separate = new TransactionTemplate(transaction.getTransactionManager());
    separate.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    afterCommit(() ->
        separate.executeWithoutResult(status -> {
          book();
          status.setRollbackOnly();
        }));
    assertEquals(List.of(), Ledger.amounts(ref));
    assertEquals(1, charges);
  }

  @Test
  void theCallbacksSavepointStaysValid() {
    start("jpa=false");
    var nested = new TransactionTemplate(transaction.getTransactionManager());
    nested.setPropagationBehavior(TransactionTemplate.PROPAGATION_NESTED);
    assertRetryBooksOnce(() -> nested.executeWithoutResult(status -> book()));
  }

  @Test
  void theCallbacksLocalSettingCoversEachMethodAndTheRestOfTheCallback() {
    start("jpa=false");
    List<String> seen = new ArrayList<>();
    Runnable read = () -> seen.add(jdbc.queryForObject("SHOW app.tenant", String.class));
    afterCommit(() -> {
      jdbc.execute("SET LOCAL app.tenant = 'shop'");
      app.getBean(Ledger.Methods.class).book(ref + "a", read);
      app.getBean(Ledger.Methods.class).book(ref + "b", read);
      read.run();
    });
    assertEquals(List.of("shop", "shop", "shop"), seen);
  }

  @Test
  void aLaterStatementCanSatisfyADeferredConstraint() {
    start("jpa=false");
    jdbc.execute("CREATE TEMP TABLE parents (id int PRIMARY KEY)");
    jdbc.execute("CREATE TEMP TABLE children (id int REFERENCES parents INITIALLY DEFERRED)");
    afterCommit(() -> {
      app.getBean(Ledger.Methods.class)
          .book(ref, () -> jdbc.update("INSERT INTO children VALUES (1)"));
      jdbc.update("INSERT INTO parents VALUES (1)");
    });
    assertEquals(1, jdbc.queryForObject("SELECT count(*) FROM children", Integer.class));
  }

  private void catchInnerFailure() {
    assertThrows(
        ArithmeticException.class,
        () ->
            transaction.executeWithoutResult(status -> {
              throw new ArithmeticException();
            }));
  }

  @Test
  void aCaughtFailureOfAJoinedTransactionChangesNothing() {
    start("jpa=false");
    Runnable body =
        () -> {
          work();
          catchInnerFailure();
        };
    assertRetryBooksOnce(() -> {
      catchInnerFailure();
      app.getBean(Ledger.Methods.class).book(ref, body);
    });
  }

  @Test
  void aLaterSqlErrorLosesTheRowsButRepeatsNoCharge() {
    start("jpa=false");
    failures = 0;
    Runnable failing =
        () -> {
          book();
          jdbc.execute("SELECT 1 / 0");
        };
    assertThrows(DataAccessException.class, () -> afterCommit(failing));
    assertEquals(List.of(), Ledger.amounts(ref));
    afterCommit(this::book);
    assertOneCharge();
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

  @Test
  void onlyTheManagerOfAnInTxMethodGetsAListener() {
    start("jpa=true");
    assertEquals(
        List.of(1, 0),
        List.of(
            app.getBean(JpaTransactionManager.class).getTransactionExecutionListeners().size(),
            app.getBean(JdbcTransactionManager.class).getTransactionExecutionListeners().size()));
  }
}
