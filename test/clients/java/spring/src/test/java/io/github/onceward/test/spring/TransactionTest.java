package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.Effect;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import io.github.onceward.TxEffect;
import jakarta.persistence.EntityManager;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DataAccessException;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** The client and the annotation in Spring's transactions. */
class TransactionTest {
  private final String ref = UUID.randomUUID().toString();
  private final Order order = new Order(ref, 100);
  private final Onceward onceward = bean(Onceward.class);
  private final Billing billing = bean(Billing.class);
  private final JdbcTemplate jdbc = bean(JdbcTemplate.class);
  private final DataSource database = bean(DataSource.class);

  private Once<String> once() {
    return onceward.once("pay", ref, String.class);
  }

  private String insert() {
    jdbc.update("INSERT INTO payments (ref, cents) VALUES (?, 100)", ref);
    return "receipt";
  }

  private Payment persist() {
    return bean(Payments.class).save(new Payment(order));
  }

  private <X extends Exception> String onceIn(TxEffect<String, X> work) throws X {
    return once()
        .repeatable()
        .run(
            attempt -> attempt.onceIn(DataSourceUtils.getConnection(database), String.class, work));
  }

  private void expectRetryToPay() throws Exception {
    assertEquals(0, rows(ref));
    assertEquals("receipt", billing.transactional(() -> onceIn(tx -> insert())));
    assertEquals(1, rows(ref));
    assertEquals(Optional.of("receipt"), once().peek());
  }

  private static Outcome outcomeOf(Callable<?> call) {
    return assertThrows(OncewardNotRunException.class, call::call).outcome();
  }

  @Test
  void aListFingerprintComparesOnlyItsFields() throws Exception {
    for (String note : List.of("first", "retry")) {
      assertEquals("receipt", billing.debit(new Billing.Debit(ref, 1, 100, note), this::insert));
    }
    for (var other :
        List.of(new Billing.Debit(ref, 2, 100, ""), new Billing.Debit(ref, 1, 5, ""))) {
      assertEquals(Outcome.MISMATCH, outcomeOf(() -> billing.debit(other, this::insert)));
    }
    assertEquals(1, rows(ref));
  }

  @Test
  void aFailingFlushLeavesTheOutcomeUnknown() {
    assertThrows(
        DataAccessException.class,
        () ->
            billing.transactional(() ->
                once()
                    .run(attempt -> {
                      persist().cents = -1;
                      return "receipt";
                    })));
    assertEquals(0, rows(ref));
    assertEquals(Outcome.IN_PROGRESS, outcomeOf(() -> once().run(attempt -> insert())));
  }

  @Test
  void theSameKeyInOneTransactionGetsTheValue() throws Exception {
    billing.transactional(() -> {
      once().fingerprint(order).run(attempt -> insert());
      assertEquals("receipt", once().fingerprint(order).run(attempt -> insert()));
      assertEquals(
          Outcome.MISMATCH, outcomeOf(() -> once().fingerprint("other").run(attempt -> insert())));
      assertEquals(Optional.empty(), once().peek());
      return null;
    });
    assertEquals(Optional.of("receipt"), once().peek());
    assertEquals(1, rows(ref));
  }

  @Test
  void aCheckedExceptionInOnceInPreventsTheCommit() throws Exception {
    Exception thrown =
        assertThrows(
            OncewardException.class,
            () ->
                billing.transactional(() ->
                    onceIn(tx -> {
                      throw new IOException(insert());
                    })));
    assertInstanceOf(IOException.class, thrown.getCause());
    expectRetryToPay();
  }

  @Test
  void aCaughtSqlErrorDoesNotCountAsACommit() throws Exception {
    assertThrows(
        OncewardException.class,
        () ->
            billing.transactional(() -> {
              onceIn(tx -> insert());
              return assertThrows(DataAccessException.class, () -> jdbc.execute("SELECT 1 / 0"));
            }));
    expectRetryToPay();
  }

  @Test
  void aRollbackToASavepointAffectsOnlyLaterCalls() throws Exception {
    Once<String> earlier = onceward.once("reserve", ref, String.class);
    TransactionTemplate nested =
        new TransactionTemplate(new DataSourceTransactionManager(database));
    nested.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
    nested.executeWithoutResult(outer -> {
      earlier.run(attempt -> "reserved");
      nested.executeWithoutResult(inner -> {
        onceIn(tx -> insert());
        inner.setRollbackOnly();
      });
    });
    assertEquals(Optional.of("reserved"), earlier.peek());
    expectRetryToPay();
  }

  private String apply(int sequence) {
    return onceward
        .once("apply", "event " + sequence, String.class)
        .repeatable()
        .inOrder(ref, sequence)
        .run(attempt -> insert());
  }

  @Test
  void aSecondEventOfAStreamNeedsItsOwnTransaction() throws Exception {
    Shop.assertRejected(
        "one transaction per event", () -> billing.transactional(() -> apply(1) + apply(2)));
    assertEquals(0, rows(ref));
    billing.transactional(() -> apply(1) + apply(1));
    billing.transactional(() -> apply(2));
    assertEquals(2, rows(ref));
    assertEquals(2, onceward.sequences().get(ref).getLast());
  }

  private boolean firstTime(String part) {
    return Attempt.current().firstTime(DataSourceUtils.getConnection(database), part);
  }

  @Test
  void firstTimeIsRejectedInTheApplicationsTransaction() {
    Effect<String, RuntimeException> effect =
        attempt -> {
          attempt.onceIn(DataSourceUtils.getConnection(database), tx -> insert());
          return "" + firstTime("mail");
        };
    Shop.assertRejected("Use onceIn", () -> billing.transactional(() -> once().run(effect)));
    assertEquals(0, rows(ref));
  }

  @Test
  void firstTimeWorksWhereAnyExceptionRollsBack() throws Exception {
    assertEquals("true", billing.transactional(() -> onceIn(tx -> "" + firstTime("mail"))));
    assertEquals(true, billing.keyed(ref, () -> firstTime("mail")));
    assertEquals(
        true,
        onceward
            .once("own", ref, Boolean.class)
            .run(attempt -> attempt.inTx(database, Boolean.class, tx -> firstTime("mail"))));
  }

  @Test
  void jdbcTemplateJoinsInTx() {
    once()
        .repeatable()
        .run(attempt -> {
          assertThrows(
              RetryableException.class,
              () ->
                  attempt.inTx(
                      database,
                      tx -> {
                        throw new IOException(insert());
                      }));
          assertEquals(0, rows(ref));
          return attempt.inTx(database, String.class, tx -> insert());
        });
    assertEquals(1, rows(ref));
  }

  @Test
  void inTxDoesNotCommitTheCallersTransaction() {
    assertThrows(
        CancellationException.class,
        () ->
            billing.transactional(() -> {
              persist();
              once().run(attempt -> attempt.inTx(database, String.class, tx -> insert()));
              persist();
              insert();
              throw new CancellationException();
            }));
    assertEquals(1, rows(ref));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void jpaInsideInTxIsRejected(boolean usesRepository) {
    Runnable write =
        usesRepository
            ? this::persist
            : () -> bean(EntityManager.class).persist(new Payment(order));
    Exception thrown =
        assertThrows(
            IllegalStateException.class,
            () ->
                once()
                    .run(attempt -> {
                      attempt.inTx(database, tx -> write.run());
                      return "receipt";
                    }));
    assertTrue(thrown.getMessage().contains("@Once"), thrown.getMessage());
    assertEquals(0, rows(ref));
  }

  @Test
  void theAnnotationRollsBackOnACheckedExceptionAndReplaysTheRetry() throws Exception {
    assertThrows(
        IOException.class,
        () ->
            billing.charge(
                order,
                () -> {
                  throw new IOException(persist().ref);
                }));
    Callable<List<Receipt>> work = () -> List.of(new Receipt(persist().getId()));
    assertEquals(billing.charge(order, work), billing.charge(order, work));
    assertEquals(Outcome.MISMATCH, outcomeOf(() -> billing.charge(new Order(ref, 999), work)));
    assertEquals(1, rows(ref));
  }

  @Test
  void theAnnotationKeepsTheSettingsOfTransactional() {
    List<String> levels = new ArrayList<>();
    for (int call = 0; call < 2; call++) {
      billing.serializable(
          UUID.fromString(ref),
          () -> levels.add(jdbc.queryForObject("SHOW transaction_isolation", String.class)));
    }
    assertEquals(List.of("serializable"), levels);
  }

  @Test
  void aResponseEntityWorksOnceAndItsReplayFails() {
    var once = onceward.once("pay", ref, (Type) ResponseEntity.class);
    assertEquals(ResponseEntity.ok("receipt"), once.run(attempt -> ResponseEntity.ok("receipt")));
    assertEquals(Outcome.RESULT_GONE, outcomeOf(() -> once.run(attempt -> null)));
  }

  @Test
  void aMonoIsNotStoredAsASuccess() {
    onceward.once("pay", ref, Mono.class).run(attempt -> Mono.fromSupplier(this::insert));
    assertEquals(Outcome.IN_PROGRESS, outcomeOf(() -> once().run(attempt -> insert())));
  }
}
