package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.EffectException;
import io.github.onceward.Onceward;
import io.github.onceward.spring.Once;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.retry.annotation.Retryable;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

/** Retries, fallbacks and event listeners around the transaction of {@code @Once}. */
class PartsTest extends WebCase {
  @RegisterExtension final Warnings log = new Warnings();

  private final JdbcTemplate jdbc = bean(JdbcTemplate.class);
  private final Billing billing = bean(Billing.class);
  private final List<String> warnings = log.messages;
  private final AtomicInteger tries = new AtomicInteger();
  private final AtomicInteger charges = new AtomicInteger();
  private final Set<Long> tokens = new HashSet<>();
  private final Set<Long> transactions = new HashSet<>();

  private String save(String name) {
    tokens.add(Attempt.current().token());
    transactions.add(jdbc.queryForObject("SELECT txid_current()", Long.class));
    bean(Payments.class).save(new Payment(new Order(name, 100)));
    return "saved";
  }

  /** Saves an order, and calls a provider that fails this often. */
  private Supplier<String> checkout(int failures) {
    return () -> {
      save(ref);
      if (tries.incrementAndGet() <= failures) {
        throw new IllegalStateException("the provider is unavailable");
      }
      return "charge " + charges.incrementAndGet();
    };
  }

  private static String retryOnce(Supplier<String> method) {
    try {
      return method.get();
    } catch (RuntimeException e) {
      return method.get();
    }
  }

  private String retried(String way, Supplier<String> work) {
    Retried.work = work;
    return switch (way) {
      case "method" -> bean(Retried.OnMethod.class).springRetry(ref);
      case "transactional" -> bean(Retried.OnMethod.class).springRetryTransactional(ref);
      case "class" -> bean(Retried.OnClass.class).springRetryOnClass(ref);
      case "resilience4j" -> bean(Retried.Resilient.class).resilience4j(ref);
      default -> advised(ref, ref, work, PartsTest::retryOnce);
    };
  }

  private static String advised(
      String key, Object argument, Supplier<String> work, Retried.Advice advice) {
    Retried.work = work;
    Retried.advice = advice;
    return bean(Retried.Advised.class).advised(key, argument);
  }

  private String recovered(boolean isSpringRetry, int failures, Supplier<String> fallback) {
    Retried.work = checkout(failures);
    Retried.fallback = fallback;
    return isSpringRetry
        ? bean(Retried.Recovering.class).recovered(ref)
        : bean(Retried.Resilient.class).recovered(ref);
  }

  @ParameterizedTest
  @ValueSource(strings = {"method", "transactional", "class", "resilience4j", "own aspect"})
  void eachTryHasItsOwnTransactionInOneAttempt(String way) {
    assertEquals("charge 1", retried(way, checkout(1)));
    Shop.forget("retried", ref);
    assertEquals("charge 1", retried(way, checkout(1)));
    assertEquals(List.of(1, 1), List.of(rows(ref), charges.get()));
    assertEquals(List.of(1, 2), List.of(tokens.size(), transactions.size()));
    assertEquals(List.of(), warnings);
  }

  @ParameterizedTest
  @ValueSource(strings = {"method", "transactional", "resilience4j"})
  void exhaustedTriesWriteNothingAndTheNextAttemptRuns(String way) {
    assertThrows(IllegalStateException.class, () -> retried(way, checkout(3)));
    assertEquals(0, rows(ref));
    assertEquals("charge 1", retried(way, checkout(3)));
    assertEquals(1, rows(ref));
  }

  @ParameterizedTest
  @ValueSource(strings = {"SELECT 1 / 0", "SELECT pg_terminate_backend(pg_backend_pid())"})
  void aTryAfterADatabaseErrorSucceeds(String statement) {
    Supplier<String> work =
        () -> {
          save(ref);
          jdbc.execute(tries.incrementAndGet() == 1 ? statement : "SELECT 1");
          return "receipt";
        };
    assertEquals("receipt", retried("method", work));
    assertEquals(List.of(1, 2), List.of(rows(ref), tries.get()));
  }

  /** Charges in a holding inner call, fails on the first try, and then saves the order. */
  private Supplier<String> chargeThenSave() {
    return () -> {
      bean(Onceward.class)
          .once("retried charge", ref, Integer.class)
          .run(attempt -> charges.incrementAndGet());
      if (tries.incrementAndGet() == 1) {
        throw new IllegalStateException("the warehouse is unavailable");
      }
      save(ref);
      return "saved";
    };
  }

  @ParameterizedTest
  @ValueSource(strings = {"method", "transactional", "resilience4j"})
  void theRollbackOfATryHoldsTheKeyOfItsHoldingInnerCall(String way) {
    assertThrows(EffectException.class, () -> retried(way, chargeThenSave()));
    assertEquals(List.of(0, 1), List.of(rows(ref), charges.get()));
  }

  @Test
  void theDocumentedEndpointCausesNoWarning() throws Exception {
    assertEquals(List.of(200, 200), List.of(pay(), pay()));
    forgetTheRecord();
    assertEquals(List.of(200, 1), List.of(pay(), rows(ref)));
    assertEquals(List.of(), warnings);
  }

  @Test
  void aRetriedRequestSavesOneOrder() throws Exception {
    Retried.work = checkout(1);
    for (int count = 0; count < 2; count++) {
      assertEquals(200, run("/repeatable/run", bean(Retried.OnMethod.class)::inRequest));
      forgetTheRecord();
    }
    assertEquals(List.of(1, 1), List.of(rows(ref), charges.get()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFallbackCommitsWithTheRow(boolean isSpringRetry) {
    String queued = ref + " queued";
    Function<Supplier<String>, String> call = fallback -> recovered(isSpringRetry, 99, fallback);
    assertThrows(
        DataAccessException.class,
        () -> call.apply(() -> save(queued) + jdbc.queryForObject("SELECT 1 / 0", String.class)));
    assertEquals(0, rows(queued));
    for (int count = 0; count < 2; count++) {
      assertEquals("saved", call.apply(() -> save(queued)));
      Shop.forget("retried", ref);
    }
    assertEquals(List.of(0, 1, 6), List.of(rows(ref), rows(queued), tries.get()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFallbackWritesNothingIfItsTransactionCannotBegin(boolean usesJpa) {
    Thread thread = Thread.currentThread();
    TransactionExecutionListener outage =
        new TransactionExecutionListener() {
          private int begun;

          @Override
          public void beforeBegin(TransactionExecution transaction) {
            // The second try and the fallback get no transaction.
            if (Thread.currentThread() == thread && Set.of(2, 3, 5).contains(++begun)) {
              throw new CannotCreateTransactionException("the pool is exhausted");
            }
          }
        };
    String insert = "INSERT INTO payments (ref, cents) VALUES (?, 100)";
    Supplier<String> fallback = () -> usesJpa ? save(ref) : "saved " + jdbc.update(insert, ref);
    Supplier<String> call = () -> recovered(true, 2, fallback);
    var listeners =
        bean(AbstractPlatformTransactionManager.class).getTransactionExecutionListeners();
    listeners.add(outage);
    try {
      assertThrows(RuntimeException.class, call::get);
    } finally {
      listeners.remove(outage);
    }
    assertEquals(List.of(0, 2), List.of(rows(ref), tries.get()));
    assertEquals("charge 1", call.get());
    assertEquals(1, rows(ref));
  }

  @ParameterizedTest
  @ValueSource(strings = {"method", "transactional", "resilience4j"})
  void aRetryInTheCallersTransactionIsRejectedBeforeItsSecondTry(String way) throws Exception {
    Callable<String> call = () -> billing.transactional(() -> retried(way, checkout(1)));
    Shop.assertRejected("Retry outside that transaction", call::call);
    assertEquals(List.of(1, 0), List.of(tries.get(), rows(ref)));
    assertEquals("charge 1", call.call());
    assertEquals(1, rows(ref));
  }

  @Test
  void aMethodDoesNotRunInARollbackOnlyTransaction() {
    Callable<Object> doomed =
        () -> {
          assertThrows(
              CancellationException.class,
              () -> billing.transactional(() -> fail(false, new CancellationException())));
          return billing.keyed(ref, checkout(0)::get);
        };
    Shop.assertRejected("can only roll back", () -> billing.transactional(doomed));
    assertEquals(0, tries.get());
  }

  @Test
  void adviceThatChangesThreadsIsRejected() {
    Retried.Advice moves = method -> CompletableFuture.supplyAsync(method).join();
    Shop.assertRejected("another thread", () -> advised(ref, ref, checkout(0), moves));
    assertEquals(0, tries.get());
  }

  @Test
  void theApplicationsOwnRetryNeedsSimpleArgumentsForItsSecondTry() {
    Shop.assertRejected(
        "only simple values", () -> advised(ref, new Account(), checkout(1), PartsTest::retryOnce));
    assertEquals(List.of(1, 0), List.of(tries.get(), rows(ref)));
  }

  @Test
  void adviceThatIsNoRetryKeepsOneTransaction() {
    Retried.Advice auditsAndCatches =
        method -> {
          save(ref + " audit");
          assertThrows(IllegalStateException.class, method::get);
          return "pending";
        };
    assertEquals("pending", advised(ref, new Account(), checkout(1), auditsAndCatches));
    assertEquals(List.of(1, 1, 1), List.of(rows(ref), rows(ref + " audit"), transactions.size()));

    String chunks = ref + " chunks";
    advised(chunks, new Account(), () -> save(chunks), method -> method.get() + method.get());
    assertEquals(2, rows(chunks));
  }

  static class Mailer {
    @Once(operation = "mail", key = "#p0")
    @Retryable
    public void holding(String key) {}
  }

  static class Refunder {
    @Once(operation = "refund", key = "#p0", repeatable = true)
    @Retryable
    public void repeatable(String key, Account anyArgument) {}
  }

  @Test
  void aRetryOnAHoldingMethodFailsTheStartup() {
    Shop.assertRejected("Move the retry to the calling bean", () -> Shop.startAlone(Mailer.class));
    Shop.startAlone(Refunder.class);
  }

  private void publish(boolean commits, Object... events) throws Exception {
    try {
      billing.transactional(() -> {
        transactions.add(jdbc.queryForObject("SELECT txid_current()", Long.class));
        List.of(events).forEach(Shop.context()::publishEvent);
        return commits ? null : fail(false, new CancellationException());
      });
    } catch (CancellationException e) {
      // The transaction is rolled back.
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void listenersAfterATransactionOpenTheirOwn(boolean commits) throws Exception {
    Object[] events =
        List.of(ref, ref + " second").stream()
            .map(key ->
                commits
                    ? new Listeners.Committed(key, () -> save(key))
                    : new Listeners.RolledBack(key, () -> save(key)))
            .toArray();
    publish(commits, events);
    assertEquals(3, transactions.size());
    Shop.forget("listen", ref);
    publish(commits, events);
    assertEquals(List.of(1, 1), List.of(rows(ref), rows(ref + " second")));
  }

  @Test
  void aListenerBeforeTheCommitAndADirectCallJoin() throws Exception {
    publish(true, new Listeners.Committing(ref, () -> save(ref)));
    assertEquals(List.of(1, 1), List.of(rows(ref), transactions.size()));
    String direct = ref + " direct";
    assertThrows(
        CancellationException.class,
        () ->
            billing.transactional(() -> {
              bean(Listeners.class).committed(new Listeners.Committed(direct, () -> save(direct)));
              throw new CancellationException();
            }));
    assertEquals(0, rows(direct));
    assertEquals(Optional.empty(), bean(Onceward.class).once("listen", direct, Void.class).peek());
  }

  @Test
  void twoMethodsWithoutAKeyAreToldToSetOperation() throws Exception {
    run(
        "/repeatable/run",
        () -> {
          billing.inRequest(() -> save(ref));
          return assertThrows(RuntimeException.class, () -> billing.inRequest(() -> save(ref)))
              .getMessage();
        });
    assertTrue(last.body().contains("set operation on each @Once(inTx = true)"), last.body());
  }
}
