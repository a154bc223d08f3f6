package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.NestedExceptionUtils;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Methods that return a Mono, and WebFlux applications. */
class ReactiveTest {
  private final String ref = UUID.randomUUID().toString();
  private final AtomicInteger runs = new AtomicInteger();
  private final ConfigurableApplicationContext context = contextOf(Charges.class);
  private final Charges charges = context.getBean(Charges.class);

  static class Charges {
    @Once(operation = "mono", key = "#key")
    public Mono<List<Receipt>> charge(String key, Mono<List<Receipt>> work) {
      return work;
    }

    @Once(operation = "empty", key = "#key")
    public Mono<Void> send(String key, Runnable work) {
      return Mono.fromRunnable(work);
    }
  }

  private static ConfigurableApplicationContext contextOf(Class<?> bean) {
    return new AnnotationConfigApplicationContext(bean, OncewardAutoConfiguration.class);
  }

  @AfterEach
  void close() {
    context.close();
  }

  private Mono<List<Receipt>> receipts() {
    return Mono.delay(Duration.ofMillis(20))
        .map(tick -> List.of(new Receipt((long) runs.incrementAndGet())));
  }

  @Test
  void aMonoRunsOnceForAllItsSubscriptions() {
    Mono<List<Receipt>> charged = charges.charge(ref, receipts());
    assertEquals(0, runs.get());
    List<List<Receipt>> results =
        Flux.range(0, 5)
            .publishOn(Schedulers.parallel())
            .flatMap(index -> charged)
            .collectList()
            .block();
    assertEquals(List.of(List.of(new Receipt(1L))), results.stream().distinct().toList());
    assertEquals(1, runs.get());
  }

  @Test
  void anEmptyMonoIsASuccess() {
    assertNull(charges.send(ref, runs::incrementAndGet).block());
    assertNull(charges.send(ref, runs::incrementAndGet).block());
    assertEquals(1, runs.get());
  }

  @Test
  void aFailedMonoLeavesTheOutcomeUnknown() {
    Mono<List<Receipt>> failing = Mono.error(new ArithmeticException("timeout"));
    assertThrows(ArithmeticException.class, () -> charges.charge(ref, failing).block());
    var retry = context.getBean(Onceward.class).once("mono", ref, String.class);
    OncewardNotRunException held =
        assertThrows(
            OncewardNotRunException.class,
            () -> retry.waitAtMost(Duration.ZERO).run(attempt -> "again"));
    assertEquals(Outcome.IN_PROGRESS, held.outcome());
  }

  @Test
  void aSubscriberThatCancelsDoesNotLoseTheResultOrItsContext() {
    CompletableFuture<Long> started = new CompletableFuture<>();
    CompletableFuture<Long> paid = new CompletableFuture<>();
    Mono<List<Receipt>> work =
        Mono.deferContextual(values -> {
          started.complete(values.get("tenant"));
          return Mono.fromFuture(paid).map(id -> List.of(new Receipt(id)));
        });
    var subscription =
        charges.charge(ref, work).contextWrite(values -> values.put("tenant", 7L)).subscribe();
    assertEquals(7L, started.join());
    subscription.dispose();
    paid.complete(17L);
    assertEquals(List.of(new Receipt(17L)), charges.charge(ref, receipts()).block());
  }

  static class MonoInTx {
    @Once(operation = "charge", key = "#p0", inTx = true)
    public Mono<String> charge(String key) {
      return Mono.just("receipt");
    }
  }

  static class FluxInTx {
    @Once(inTx = true)
    public Flux<String> charge() {
      return Flux.just("receipt");
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {MonoInTx.class, FluxInTx.class})
  void inTxOnAPublisherFailsTheStartup(Class<?> bean) {
    String message = assertThrows(BeanCreationException.class, () -> contextOf(bean)).getMessage();
    assertTrue(message.contains("blocks until its work is done"), message);
  }

  @EnableAutoConfiguration
  static class WebFlux {}

  private static List<String> warningsOfWebFlux(Map<String, Object> properties) {
    List<String> warnings = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger("io.github.onceward");
    try {
      new SpringApplicationBuilder(WebFlux.class)
          .web(WebApplicationType.REACTIVE)
          .initializers(started -> logger.setFilter(line -> !warnings.add(line.getMessage())))
          .properties(properties)
          .run(
              "--server.address=127.0.0.1",
              "--server.port=0",
              "--logging.level.root=off",
              "--logging.level.io.github.onceward=warn",
              "--spring.main.banner-mode=off",
              "--spring.data.jpa.repositories.enabled=false",
              "--spring.datasource.url=" + System.getenv("TEST_DATABASES").split(" ")[0])
          .close();
    } finally {
      logger.setFilter(null);
    }
    return warnings;
  }

  @Test
  void webFluxDoesNotRunWithoutTheFilterInSilence() {
    Exception failed =
        assertThrows(
            Exception.class, () -> warningsOfWebFlux(Map.of("onceward.filter.required", true)));
    String message = NestedExceptionUtils.getMostSpecificCause(failed).getMessage();
    assertTrue(message.contains("needs a servlet container"), message);
    assertTrue(warningsOfWebFlux(Map.of()).get(0).contains("needs a servlet container"));
    assertEquals(List.of(), warningsOfWebFlux(Map.of("onceward.filter.enabled", false)));
  }
}
