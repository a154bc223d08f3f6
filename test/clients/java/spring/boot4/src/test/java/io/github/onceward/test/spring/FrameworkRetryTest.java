package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Onceward;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import jakarta.persistence.EntityManager;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** Spring Framework 7's own retry, which runs outside {@code @Once}. */
class FrameworkRetryTest extends WebCase {
  @EnableResilientMethods
  @EnableTransactionManagement
  static class Configuration {}

  static class Checkout {
    @Once(operation = "framework", key = "#key", inTx = true)
    @Retryable(delay = 1)
    public String keyed(String key) {
      return Retried.work.get();
    }

    @Once(inTx = true)
    @Retryable(delay = 1)
    @Transactional
    public String inAttempt() {
      return Retried.work.get();
    }
  }

  static class TakesEntity {
    @Once(inTx = true)
    @Retryable
    public void pay(Payment payment) {}
  }

  static class Holding {
    @Once(operation = "mail", key = "#key")
    @Retryable
    public void mail(String key) {}
  }

  private final AtomicInteger tries = new AtomicInteger();

  private String save() {
    bean(Payments.class).save(new Payment(new Order(ref, 100)));
    if (tries.incrementAndGet() == 1) {
      throw new IllegalStateException("the provider is unavailable");
    }
    return "receipt";
  }

  private static AnnotationConfigApplicationContext start() {
    var context = new AnnotationConfigApplicationContext();
    context.setParent(Shop.context());
    context.register(Configuration.class, Checkout.class, OncewardAutoConfiguration.class);
    context.refresh();
    return context;
  }

  @Test
  void anEntityParameterFailsTheStartupButAHoldingMethodDoesNot() {
    Shop.assertRejected("only simple values", () -> Shop.startAlone(TakesEntity.class));
    Shop.startAlone(Holding.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void noFurtherTryRunsInARequestWhoseEntitiesAreDetached(boolean isKeyed) throws Exception {
    Retried.work = this::save;
    try (var context = start()) {
      Checkout checkout = context.getBean(Checkout.class);
      Callable<Object> controller =
          () -> {
            bean(EntityManager.class).getReference(Payment.class, 1L);
            return isKeyed ? checkout.keyed(ref) : checkout.inAttempt();
          };
      assertEquals(500, run("/repeatable/run", controller));
      assertEquals(List.of(0, 1), List.of(rows(ref), tries.get()));
      assertEquals(200, retry("/repeatable/run", controller));
      assertEquals(1, rows(ref));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFailedTryIsRolledBack(boolean isKeyed) {
    Retried.work = this::save;
    try (var context = start()) {
      Checkout checkout = context.getBean(Checkout.class);
      for (int count = 0; count < 2; count++) {
        var request = bean(Onceward.class).once("framework", ref, String.class).repeatable();
        assertEquals(
            "receipt",
            isKeyed ? checkout.keyed(ref) : request.run(attempt -> checkout.inAttempt()));
        Shop.forget("framework", ref);
      }
    }
    assertEquals(List.of(1, 2), List.of(rows(ref), tries.get()));
  }
}
