package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Onceward;
import io.github.onceward.Result;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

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

  record Fee(int feeCents) {}

  @Test
  void resultsAreWrittenByTheApplicationsJackson() {
    onceward.once("pay", ref, Fee.class).run(attempt -> new Fee(30));
    byte[] stored = onceward.once("pay", ref, Result.class).peek().orElseThrow().body();
    assertEquals("{\"fee_cents\":30}", new String(stored, StandardCharsets.UTF_8));
  }
}
