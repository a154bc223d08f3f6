package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.RetryableException;
import io.github.onceward.TxWork;
import jakarta.persistence.EntityManager;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DataAccessException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.web.server.ResponseStatusException;

/** Requests whose handlers write in a transaction with an effect row. */
class WebTransactionTest extends WebCase {
  @Test
  void anExceptionInInTxKeepsTheStatusThatTheApplicationGivesIt() throws Exception {
    TxWork<?> declined =
        tx -> {
          throw new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED);
        };
    Callable<Object> handler =
        () -> {
          Attempt.current().inTx(bean(DataSource.class), declined);
          return "paid";
        };
    assertEquals(402, run("/repeatable/run", handler));
  }

  private String insert() {
    bean(JdbcTemplate.class).update("INSERT INTO payments (ref, cents) VALUES (?, 100)", ref);
    return "paid";
  }

  /** Runs the work in a transaction with an effect row, in one of the ways that Spring allows. */
  private Object transact(String way, Callable<Object> work) throws Exception {
    DataSource database = bean(DataSource.class);
    Billing billing = bean(Billing.class);
    return switch (way) {
      case "request" -> billing.inRequest(work);
      case "key" -> billing.keyed(ref, work);
      case "inTx" -> Attempt.current().inTx(database, Object.class, tx -> work.call());
      default ->
          billing.transactional(() ->
              Attempt.current()
                  .onceIn(
                      DataSourceUtils.getConnection(database), Object.class, tx -> work.call()));
    };
  }

  private void expectRetryToPay(String way, Callable<Object> failing) throws Exception {
    assertEquals(409, run("/repeatable/run", () -> transact(way, failing)));
    assertEquals("try again", last.body());
    assertEquals(0, rows(ref));
    assertEquals(200, retry("/repeatable/run", () -> transact(way, this::insert)));
    assertEquals(1, rows(ref));
  }

  @ParameterizedTest
  @CsvSource({"request,false", "request,true", "key,false", "onceIn,false"})
  void aVersionConflictIsNotStored(String way, boolean flushes) throws Exception {
    JdbcTemplate jdbc = bean(JdbcTemplate.class);
    jdbc.update("INSERT INTO versioned_accounts VALUES (?, 0, 0, now())", ref);
    expectRetryToPay(
        way,
        () -> {
          insert();
          bean(EntityManager.class).find(Account.class, ref).cents += 100;
          CompletableFuture.runAsync(
                  () -> jdbc.update("UPDATE versioned_accounts SET version = 1 WHERE id = ?", ref))
              .join();
          if (flushes) {
            bean(EntityManager.class).flush();
          }
          return "paid";
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aVersionConflictInAPlainTransactionIsNotStored(boolean isAsync) throws Exception {
    JdbcTemplate jdbc = bean(JdbcTemplate.class);
    jdbc.update("INSERT INTO versioned_accounts VALUES (?, 0, 0, now())", ref);
    Callable<Object> conflicting =
        () -> {
          bean(EntityManager.class).find(Account.class, ref).cents += 100;
          CompletableFuture.runAsync(
                  () -> jdbc.update("UPDATE versioned_accounts SET version = 1 WHERE id = ?", ref))
              .join();
          return "paid";
        };
    Callable<Object> handler = () -> bean(Billing.class).transactional(conflicting);
    assertEquals(409, run("/repeatable/run", isAsync ? () -> handler : handler));
    assertEquals("try again", last.body());
    assertEquals(200, retry("/repeatable/run"));
  }

  private Object raise(String state) {
    insert();
    bean(JdbcTemplate.class).execute("DO $$ BEGIN RAISE SQLSTATE '" + state + "'; END $$");
    return "paid";
  }

  @ParameterizedTest
  @CsvSource({"request,55P03", "request,40001", "key,40P01", "onceIn,57014"})
  void aTemporaryDatabaseFailureIsNotStored(String way, String state) throws Exception {
    expectRetryToPay(way, () -> raise(state));
  }

  @ParameterizedTest
  @ValueSource(strings = {"request", "key", "inTx"})
  void aFailedCommitIsNotStored(String way) throws Exception {
    expectRetryToPay(
        way,
        () -> {
          bean(JdbcTemplate.class)
              .execute(
                  "CREATE TEMP TABLE twice (n INT UNIQUE INITIALLY DEFERRED); INSERT INTO twice VALUES (1), (1)");
          return insert();
        });
  }

  @Test
  void aTemporaryFailureThatTheHandlerCatchesIsNotStored() throws Exception {
    Callable<Object> handler =
        () -> {
          assertThrows(RetryableException.class, () -> transact("inTx", () -> raise("40001")));
          return ResponseEntity.status(423).build();
        };
    assertEquals(423, run("/repeatable/run", handler));
    assertEquals(200, retry("/repeatable/run"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"request", "key", "onceIn"})
  void theApplicationsOwnErrorIsStoredAlsoAfterItRetriedAConflict(String way) throws Exception {
    Callable<Object> handler =
        () -> {
          assertThrows(DataAccessException.class, () -> transact(way, () -> raise("40001")));
          return transact(
              way, () -> fail(false, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED)));
        };
    assertEquals(402, run("/repeatable/run", handler));
    assertEquals(402, retry("/repeatable/run"));
  }

  @Test
  void aConstraintViolationIsStored() throws Exception {
    assertEquals(409, run("/repeatable/run", () -> transact("request", () -> raise("23505"))));
    assertEquals(409, run("/repeatable/run", () -> "retried"));
    assertEquals("try again", last.body());
  }

  @Test
  void aCaughtSqlErrorIsReportedAsAnAbortedTransaction() {
    Callable<Object> swallow =
        () -> assertThrows(DataAccessException.class, () -> raise("23505")).getMessage();
    String message =
        assertThrows(RetryableException.class, () -> transact("key", swallow)).getMessage();
    assertTrue(message.contains("an earlier SQL error aborted the transaction"), message);
  }

  @Test
  void aResultFromTheRowHasTheFieldsThatJpaGenerates() throws Exception {
    Callable<Account> open =
        () -> {
          Account account = new Account();
          account.id = ref;
          bean(EntityManager.class).persist(account);
          return account;
        };
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).open(open)));
    String first = last.body();
    assertTrue(first.contains("\"created\":\"2"), first);
    forgetTheRecord();
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).open(open)));
    assertEquals(first, last.body());
  }

  @Test
  void aCommittedPaymentWithoutAResultIsReportedAsExecuted() throws Exception {
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).respond(this::insert)));
    forgetTheRecord();
    assertEquals(409, run("/repeatable/run", () -> bean(Billing.class).respond(this::insert)));
    assertTrue(
        last.body().contains("already executed, but its response was not stored"), last.body());
    assertEquals(1, rows(ref));
  }

  @Test
  void aResponseStatusExceptionInInTxKeepsItsStatus() throws Exception {
    assertEquals(
        402,
        run(
            "/repeatable/run",
            () ->
                Attempt.current()
                    .inTx(
                        bean(DataSource.class),
                        Object.class,
                        tx ->
                            fail(
                                false, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED)))));
    assertEquals(402, retry("/repeatable/run"));
  }
}
