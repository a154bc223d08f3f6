package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.spring.Once;
import jakarta.persistence.EntityManager;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.collection.spi.PersistentBag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.retry.annotation.Retryable;

/** What a retried method may take, and what may run after a rollback with open-in-view. */
class EntityTest extends WebCase {
  private static final String NOT_SIMPLE = "only simple values";

  private final EntityManager entities = bean(EntityManager.class);
  private final Retried.OnMethod methods = bean(Retried.OnMethod.class);
  private final long id = bean(Payments.class).save(new Payment(new Order(ref, 100))).getId();
  private int tries;

  /** Adds a cent. The first try then fails. */
  private String addCent() {
    Hibernate.unproxy(entities.find(Payment.class, id), Payment.class).cents++;
    if (++tries == 1) {
      throw new ArithmeticException();
    }
    return "added";
  }

  private String retried(Object argument) {
    Retried.work = this::addCent;
    return methods.taking(ref, argument);
  }

  private void request(Callable<Object> controller) throws Exception {
    assertEquals(200, retry("/repeatable/run", controller), last.body());
  }

  private void assertState(int expectedTries, int cents) {
    assertEquals(List.of(expectedTries, List.of(cents)), List.of(tries, Ledger.amounts(ref)));
  }

  sealed interface Command {}

  record Box<T>(T value) implements Command {}

  record Tree(String name, List<Tree> children) {}

  static class Bean {}

  static Stream<Box<?>> simple() {
    List<Object> cycle = new ArrayList<>();
    cycle.add(cycle);
    return Stream.of(
            List.of(1L, "a", BigDecimal.ONE, UUID.randomUUID(), Instant.now(), Duration.ZERO),
            Map.of(Thread.State.NEW, Set.of(Optional.of(new Order("a", 1)))),
            new Object[] {null, new byte[1], new Tree("a", List.of())},
            cycle)
        .map(Box::new);
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("simple")
  void aRetriedMethodTakesSimpleValues(Box<?> argument) {
    assertEquals("added", retried(argument));
    assertState(2, 101);
  }

  static Stream<Box<?>> notSimple() {
    Payment payment = new Payment(new Order("a", 1));
    Supplier<Payment> closure = () -> payment;
    return Stream.of(
            payment,
            closure,
            new Bean(),
            new PersistentBag<String>(),
            Map.of(payment, 1),
            Map.of("a", List.of(Optional.of(new Box<>(new Object[] {payment})))))
        .map(Box::new);
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("notSimple")
  void anyOtherArgumentIsRejectedBeforeTheFirstTry(Box<?> argument) {
    Shop.assertRejected(NOT_SIMPLE, () -> retried(argument));
    assertState(0, 100);
  }

  static class TakesEntity {
    @Once(inTx = true)
    @Retryable
    public void pay(Payment payment) {}
  }

  @Retryable
  static class TakesNestedEntity {
    @Once(inTx = true)
    public void pay(List<Box<Box<Payment[]>>> payments) {}
  }

  static class TakesClosure {
    @Once(inTx = true)
    @Retryable
    public void pay(Runnable work) {}
  }

  @ParameterizedTest
  @ValueSource(classes = {TakesEntity.class, TakesNestedEntity.class, TakesClosure.class})
  void aParameterThatCannotBeSimpleFailsTheStartup(Class<?> type) {
    Shop.assertRejected(NOT_SIMPLE, () -> Shop.startAlone(type));
  }

  static class Healthy {
    @Once(inTx = true)
    @Retryable
    public <T> void retried(Tree tree, Command command, T value, Map<String, ?> more, int[] ids) {}

    @Once(inTx = true)
    public void notRetried(Payment payment) {}
  }

  @Test
  void parametersThatCanBeSimpleAndMethodsWithoutARetryStart() {
    Shop.startAlone(Healthy.class);
  }

  @Test
  void aRetryRunsIfTheCallerHasLoadedNothing() throws Exception {
    request(() -> retried(id));
    assertState(2, 101);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void noFurtherTryRunsInARequestWhoseEntitiesAreDetached(boolean isProxy) throws Exception {
    Callable<Object> controller =
        () -> {
          Payment loaded =
              isProxy ? entities.getReference(Payment.class, id) : entities.find(Payment.class, id);
          return retried(loaded.getId());
        };
    assertEquals(500, run("/repeatable/run", controller));
    assertState(1, 100);
    request(controller);
    assertState(2, 101);
  }

  @Test
  void theRejectionNamesOpenInView() throws Exception {
    request(() -> {
      entities.find(Payment.class, id);
      return Shop.assertRejected("spring.jpa.open-in-view=false", () -> retried(id));
    });
  }

  @Test
  void afterSuchARollbackALaterCallNeedsSimpleArguments() throws Exception {
    request(() -> {
      Payment loaded = entities.find(Payment.class, id);
      Retried.work = this::addCent;
      assertThrows(ArithmeticException.class, () -> methods.notRetried(ref + "a", loaded));
      Shop.assertRejected(NOT_SIMPLE, () -> methods.notRetried(ref + "b", loaded));
      return methods.notRetried(ref + "c", id);
    });
    assertState(2, 101);
  }

  @Test
  void aMethodWithoutARetrySavesTheCallersEntity() throws Exception {
    request(() -> {
      Payment loaded = entities.find(Payment.class, id);
      Retried.work = () -> "cents=" + ++loaded.cents;
      return methods.notRetried(ref, loaded);
    });
    assertState(0, 101);
  }
}
