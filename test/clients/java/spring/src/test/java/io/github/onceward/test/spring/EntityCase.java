package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;

import io.github.onceward.spring.Once;
import io.github.resilience4j.retry.RetryRegistry;
import io.github.resilience4j.retry.annotation.Retry;
import jakarta.persistence.EntityManager;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.Retryable;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** A request with open-in-view, an open invoice with one line, and a provider that fails once. */
abstract class EntityCase extends WebCase {
  static class Checkout {
    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    public <T> void springRetry(T argument, Consumer<T> body) {
      body.accept(argument);
    }

    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    @Transactional
    public <T> void transactional(T argument, Consumer<T> body) {
      body.accept(argument);
    }

    @Once(inTx = true)
    @Retry(name = "provider")
    public <T> void resilience4j(T argument, Consumer<T> body) {
      body.accept(argument);
    }
  }

  final JdbcTemplate jdbc = bean(JdbcTemplate.class);
  final Invoices invoices = bean(Invoices.class);
  final EntityManager entities = bean(EntityManager.class);
  final AtomicInteger failures = new AtomicInteger(1);
  private final AtomicInteger charges = new AtomicInteger();
  final long id = invoices.save(newInvoice()).id;

  EntityCase() {
    jdbc.update("INSERT INTO versioned_accounts VALUES (?, 0, 0, now())", ref);
    jdbc.update("UPDATE invoice SET account_id = ref WHERE id = ?", id);
  }

  final Invoice newInvoice() {
    Invoice invoice = new Invoice();
    invoice.ref = ref;
    invoice.lines.add(new Invoice.Line());
    return invoice;
  }

  Invoice load() {
    return entities.find(Invoice.class, id);
  }

  void charge() {
    if (failures.getAndDecrement() > 0) {
      throw new IllegalStateException("the provider is unavailable");
    }
    charges.incrementAndGet();
  }

  void chargeAndMarkPaid(Invoice invoice) {
    charge();
    invoice.markPaid();
  }

  static <T> void call(String way, T argument, Consumer<T> body) {
    switch (way) {
      case "transactional" -> bean(Checkout.class).transactional(argument, body);
      case "resilience4j" -> bean(Checkout.class).resilience4j(argument, body);
      default -> bean(Checkout.class).springRetry(argument, body);
    }
  }

  static <T> void call(T argument, Consumer<T> body) {
    call("spring retry", argument, body);
  }

  static <T> T separately(Supplier<T> work) {
    var separate = new TransactionTemplate(bean(PlatformTransactionManager.class));
    separate.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);
    return separate.execute(status -> work.get());
  }

  /** Runs before Resilience4j's next backoff, and only then: a listener cannot be removed. */
  static void onNextRetry(Runnable listener) {
    AtomicBoolean hasRun = new AtomicBoolean();
    bean(RetryRegistry.class)
        .retry("provider")
        .getEventPublisher()
        .onRetry(event -> {
          if (!hasRun.getAndSet(true)) {
            listener.run();
          }
        });
  }

  /** Sends the request, and describes its status and all charges and rows so far. */
  String request(Runnable controller) throws Exception {
    int before = runs.get();
    int status;
    do { // A 409 that has not reached the controller means that the key is still backing off.
      status =
          run(
              "/repeatable/run",
              () -> {
                controller.run();
                return "ok";
              });
    } while (status == 409
        && runs.get() == before
        && last.headers().firstValue("Retry-After").isPresent());
    return status + " " + effects();
  }

  String effects() {
    return "charges=" + charges + " " + describeRows();
  }

  List<String> describeRows() {
    return jdbc.queryForList(
        """
        SELECT format('%s cents=%s items=%s', status, cents,
          (SELECT sum(quantity) FROM line WHERE invoice_id = invoice.id))
        FROM invoice WHERE ref = ? ORDER BY id
        """,
        String.class, ref);
  }

  int balance() {
    return jdbc.queryForObject(
        "SELECT cents FROM versioned_accounts WHERE id = ?", Integer.class, ref);
  }
}
