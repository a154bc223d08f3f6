package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Onceward;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** Spring Framework 7's own retry, which runs outside {@code @Once}. */
class FrameworkRetryTest extends EntityCase {
  @EnableResilientMethods
  @EnableTransactionManagement
  static class Configuration {}

  static class Checkout {
    @Once(operation = "framework", key = "#key", inTx = true)
    @Retryable(delay = 1)
    public String keyed(String key, Supplier<String> work) {
      return work.get();
    }

    @Once(inTx = true)
    @Retryable(delay = 1)
    @Transactional
    public String inAttempt(Supplier<String> work) {
      return work.get();
    }
  }

  @RegisterExtension final Warnings log = new Warnings();

  private static AnnotationConfigApplicationContext start() {
    var context = new AnnotationConfigApplicationContext();
    context.setParent(Shop.context());
    context.register(Configuration.class, Checkout.class, OncewardAutoConfiguration.class);
    context.refresh();
    return context;
  }

  @Test
  void failedTriesThatChangeNothingCauseNoWarning() throws Exception {
    failures.set(3);
    try (var context = start()) {
      Runnable controller =
          () -> {
            Invoice invoice = load();
            context
                .getBean(Checkout.class)
                .inAttempt(() -> {
                  chargeAndMarkPaid(invoice);
                  return "paid";
                });
          };
      assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
    }
    assertEquals(List.of(), log.messages);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theNextTryGetsTheCallersEntity(boolean isKeyed) throws Exception {
    try (var context = start()) {
      Checkout checkout = context.getBean(Checkout.class);
      Runnable controller =
          () -> {
            Invoice invoice = load();
            Supplier<String> work =
                () -> {
                  invoice.addCent();
                  chargeAndMarkPaid(invoice);
                  return "paid";
                };
            assertEquals("paid", isKeyed ? checkout.keyed(ref, work) : checkout.inAttempt(work));
          };
      assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFailedTryIsRolledBack(boolean isKeyed) {
    AtomicInteger tries = new AtomicInteger();
    Supplier<String> work =
        () -> {
          bean(Payments.class).save(new Payment(new Order(ref, 100)));
          if (tries.incrementAndGet() == 1) {
            throw new IllegalStateException("the provider is unavailable");
          }
          return "receipt";
        };
    try (var context = start()) {
      Checkout checkout = context.getBean(Checkout.class);
      for (int count = 0; count < 2; count++) {
        var request = bean(Onceward.class).once("framework", ref, String.class).repeatable();
        assertEquals(
            "receipt",
            isKeyed ? checkout.keyed(ref, work) : request.run(attempt -> checkout.inAttempt(work)));
        Shop.forget("framework", ref);
      }
    }
    assertEquals(List.of(1, 2), List.of(rows(ref), tries.get()));
  }
}
