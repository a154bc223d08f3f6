package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.Result;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import io.github.onceward.spring.OncewardWebAutoConfiguration;
import io.github.onceward.testing.InMemory;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;

/** What the starter takes from the application, and which mistakes it reports. */
class ConfigurationTest {
  private final String ref = UUID.randomUUID().toString();
  private final Onceward onceward = bean(Onceward.class);

  @Test
  void aMisspelledParameterIsNotAKey() {
    String message =
        assertThrows(IllegalStateException.class, () -> bean(Billing.class).misspelled(ref))
            .getMessage();
    assertTrue(message.contains("#di is not a parameter"), message);
  }

  static class Unreachable {
    @Once(operation = "charge", key = "#p0")
    public final void charge(String key) {}
  }

  @Test
  void aMethodThatCannotBeInterceptedFailsTheStartup() {
    String message =
        assertThrows(
                BeanCreationException.class,
                () ->
                    new AnnotationConfigApplicationContext(
                        Unreachable.class, OncewardAutoConfiguration.class))
            .getMessage();
    assertTrue(message.contains("final method"), message);
  }

  static class Separate {
    @Once(operation = "book", key = "#p0", inTx = true)
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    public void book(String key) {}
  }

  @Test
  void theStartupErrorForRequiresNewNamesTheCallingMethod() {
    String message =
        assertThrows(
                BeanCreationException.class,
                () ->
                    new AnnotationConfigApplicationContext(
                        Separate.class, OncewardAutoConfiguration.class))
            .getMessage();
    assertTrue(message.contains("Put REQUIRES_NEW on a calling method"), message);
  }

  static class Late {
    @Once(
        operation = "charge",
        key = "#p0",
        repeatable = true,
        retryWindow = "1ms",
        retention = "90d")
    public void charge(String key) throws InterruptedException {
      Thread.sleep(5);
      throw new IllegalStateException("the provider timed out");
    }
  }

  @Test
  void theAnnotationSetsTheRetryWindow() {
    try (var context =
        new AnnotationConfigApplicationContext(Late.class, OncewardAutoConfiguration.class)) {
      Late late = context.getBean(Late.class);
      assertThrows(IllegalStateException.class, () -> late.charge(ref));
      String message =
          assertThrows(OncewardNotRunException.class, () -> late.charge(ref)).getMessage();
      assertTrue(message.contains("the retry window of 1 ms has passed"), message);
    }
  }

  private static AnnotationConfigWebApplicationContext startWith(String... properties) {
    var context = new AnnotationConfigWebApplicationContext();
    TestPropertyValues.of(properties).applyTo(context);
    context.register(OncewardAutoConfiguration.class, OncewardWebAutoConfiguration.class);
    context.refresh();
    return context;
  }

  @ParameterizedTest
  @CsvSource({"'429,503', 409", "'', 503"})
  void aListedStatusIsNotStored(String statuses, int retryStatus) throws Exception {
    try (var context =
        startWith("onceward.filter.ambiguous=store", "onceward.filter.ambiguous-on=" + statuses)) {
      Filter filter = context.getBean(FilterRegistrationBean.class).getFilter();
      assertEquals(503, postToFailingServlet(filter));
      assertEquals(retryStatus, postToFailingServlet(filter));
    }
  }

  @ParameterizedTest
  @CsvSource({"'429,503', 503", "'', 409"})
  void aStatusInRetryOnFreesTheKey(String statuses, int retryStatus) throws Exception {
    try (var context =
        startWith("onceward.filter.retry-on=" + statuses, "onceward.wait-at-most=1m")) {
      Filter filter = context.getBean(FilterRegistrationBean.class).getFilter();
      assertEquals(503, postToFailingServlet(filter));
      Thread.sleep(5); // The key backs off for a millisecond.
      assertEquals(retryStatus, postToFailingServlet(filter));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ambiguous-on", "retry-on"})
  void aListedSuccessFailsTheStartup(String name) {
    Shop.assertRejected("from 400 to 599", () -> startWith("onceward.filter." + name + "=200"));
  }

  @ParameterizedTest
  @CsvSource({
    "onceward.retry-window=1ms, 409",
    "onceward.filter.retry-window=1ms, 409",
    "onceward.retry-window=1ms onceward.filter.retry-window=1h, 503"
  })
  void propertiesSetTheRetryWindowOfRequests(String properties, int retryStatus) throws Exception {
    try (var context = new AnnotationConfigWebApplicationContext()) {
      TestPropertyValues.of("onceward.filter.repeatable-paths=/**", "onceward.wait-at-most=1m")
          .and(properties.split(" "))
          .applyTo(context);
      context.register(OncewardAutoConfiguration.class, OncewardWebAutoConfiguration.class);
      context.refresh();
      Filter filter = context.getBean(FilterRegistrationBean.class).getFilter();
      assertEquals(503, postToFailingServlet(filter));
      Thread.sleep(5);
      assertEquals(retryStatus, postToFailingServlet(filter));
    }
  }

  static class Unsafe {
    @Once(operation = "charge", key = "#p0", notRepeatable = true)
    public void charge(String key) {
      throw new IllegalStateException("the provider timed out");
    }
  }

  @Test
  void theAnnotationOverridesARepeatableClient() {
    try (var context = new AnnotationConfigApplicationContext()) {
      var builder = Onceward.builder().repeatable().leaseTime(Duration.ofMillis(500));
      context.registerBean(Onceward.class, builder::build);
      context.register(Unsafe.class, OncewardAutoConfiguration.class);
      context.refresh();
      Unsafe unsafe = context.getBean(Unsafe.class);
      assertThrows(IllegalStateException.class, () -> unsafe.charge(ref));
      assertEquals(
          Outcome.UNRESOLVED,
          assertThrows(OncewardNotRunException.class, () -> unsafe.charge(ref)).outcome());
    }
  }

  static class Contradictory {
    @Once(operation = "charge", key = "#p0", inTx = true, notRepeatable = true)
    public void charge(String key) {}
  }

  @Test
  void notRepeatableWithInTxFailsTheStartup() {
    String message =
        assertThrows(
                BeanCreationException.class,
                () ->
                    new AnnotationConfigApplicationContext(
                        Contradictory.class, OncewardAutoConfiguration.class))
            .getMessage();
    assertTrue(message.contains("remove notRepeatable"), message);
  }

  static class Unitless {
    @Once(operation = "charge", key = "#p0", retryWindow = "82800", retention = "90d")
    public void charge(String key) {}
  }

  @Test
  void aDurationWithoutAUnitFailsTheStartup() {
    Shop.assertRejected("retryWindow is 82800 without", () -> Shop.startAlone(Unitless.class));
    Shop.assertRejected("tombstone is 2592000", () -> startWith("onceward.tombstone=2592000"));
    Shop.assertRejected("retry-window is 36", () -> startWith("onceward.filter.retryWindow=36"));
    startWith("onceward.retention=0", "onceward.lease-time=30s", "onceward.max-attempts=5").close();
  }

  static class Windows {
    @Once(operation = "book", key = "#p0", inTx = true)
    public void inTx(String key, Runnable work) {
      work.run();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anInTxMethodHasOnlyTheWindowThatItsClientSets(boolean hasWindow) {
    InMemory memory = new InMemory();
    var client = hasWindow ? memory.client().retryWindow(Duration.ofHours(23)) : memory.client();
    try (var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(Onceward.class, client::build);
      context.registerBean(
          JdbcTransactionManager.class, () -> new JdbcTransactionManager(bean(DataSource.class)));
      context.register(Windows.class, OncewardAutoConfiguration.class);
      context.refresh();
      Windows methods = context.getBean(Windows.class);
      assertThrows(ArithmeticException.class, () -> methods.inTx(ref, () -> Math.floorDiv(1, 0)));
      memory.advanceTime(Duration.ofHours(25));
      if (hasWindow) {
        Shop.assertRejected("retry window", () -> methods.inTx(ref, () -> {}));
      } else {
        methods.inTx(ref, () -> {});
      }
    }
  }

  private int postToFailingServlet(Filter filter) throws Exception {
    var request = new MockHttpServletRequest("POST", "/payments");
    request.addHeader("Idempotency-Key", ref);
    request.setRemoteUser("u1");
    var response = new MockHttpServletResponse();
    filter.doFilter(request, response, (in, out) -> ((HttpServletResponse) out).setStatus(503));
    return response.getStatus();
  }

  @ParameterizedTest
  @ValueSource(strings = {"token-file=@token", "certificate=@client.crt private-key=@client.key"})
  void propertiesSetTheCredentials(String credentials) {
    Map<String, Object> properties = new HashMap<>();
    for (String property : ("token= ca=@ca.crt " + credentials).split(" ")) {
      String[] parts = property.split("=", 2);
      properties.put(
          "onceward." + parts[0], parts[1].replace("@", System.getenv("TEST_CREDENTIALS") + "/"));
    }
    properties.put("onceward.address", System.getenv("TEST_TLS_ADDRESS"));
    try (var context = new AnnotationConfigApplicationContext()) {
      context
          .getEnvironment()
          .getPropertySources()
          .addFirst(new MapPropertySource("test", properties));
      context.register(OncewardAutoConfiguration.class);
      context.refresh();
      assertEquals(
          "paid", context.getBean(Onceward.class).once("pay", ref, String.class).run(a -> "paid"));
    }
  }

  record Fee(int feeCents) {}

  @Test
  void resultsAreWrittenByTheApplicationsJackson() {
    onceward.once("pay", ref, Fee.class).run(attempt -> new Fee(30));
    byte[] stored = onceward.once("pay", ref, Result.class).peek().orElseThrow().body();
    assertEquals("{\"fee_cents\":30}", new String(stored, StandardCharsets.UTF_8));
  }
}
