package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Onceward;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import io.github.onceward.testing.InMemory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.bean.override.convention.TestBean;

/** The README's setup for unit tests. No sidecar listens at the configured address. */
@SpringBootTest(
    webEnvironment = SpringBootTest.WebEnvironment.NONE,
    classes = TestBeanTest.Application.class,
    properties = "onceward.address=unix:/nonexistent/onceward.sock")
class TestBeanTest {
  static final InMemory records = new InMemory();
  @TestBean Onceward onceward;

  static Onceward onceward() {
    return records.client().build();
  }

  @BeforeEach
  void clearRecords() {
    records.clear();
  }

  @Import(Charges.class)
  @ImportAutoConfiguration(OncewardAutoConfiguration.class)
  static class Application {}

  static class Charges {
    @Once(operation = "charge", key = "#key")
    public Receipt charge(String key, long id) {
      return new Receipt(id);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void eachTestHasItsOwnRecords(long id, @Autowired Charges charges) {
    assertEquals(new Receipt(id), charges.charge("order", id));
    assertEquals(new Receipt(id), charges.charge("order", 999));
  }
}
