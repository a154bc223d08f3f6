package io.github.onceward.test.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Onceward;
import io.github.onceward.kafka.DeadLetterTopic;
import io.github.onceward.kafka.KafkaOnce;
import io.github.onceward.spring.Once;
import io.github.onceward.spring.OncewardAutoConfiguration;
import io.github.onceward.testing.InMemory;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.env.MapPropertySource;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.TopicPartition;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.listener.AbstractMessageListenerContainer;
import org.springframework.kafka.support.Acknowledgment;

/** Mistakes that are rejected before a consumer connects. */
class OptionsTest {
  private static final Onceward CLIENT = InMemory.builder().build();

  private static void rejected(String fix, Executable call) {
    Throwable cause =
        NestedExceptionUtils.getMostSpecificCause(assertThrows(RuntimeException.class, call));
    assertTrue(cause.getMessage().contains(fix), cause.getMessage());
  }

  private static KafkaOnce<String, String> consumer() {
    return KafkaOnce.of(CLIENT, Map.of("group.id", "billing")).topics("orders");
  }

  @Test
  void kafkaOnceNamesWhatIsMissingOrWrong() {
    KafkaOnce.Handler<String, String> none = (record, attempt) -> {};
    rejected("call deadLetters", () -> consumer().run(none));
    rejected("call topics", () -> consumer().topics().deadLetters("dead").run(none));
    rejected("consumed topics", () -> consumer().deadLetters("orders").run(none));
    rejected(
        "consumed topics",
        () -> consumer().deadLetters(new DeadLetterTopic("orders", Map.of())).run(none));
    rejected("not a valid topic name", () -> consumer().deadLetters("dead letters").run(none));
    rejected("set group.id", () -> KafkaOnce.of(CLIENT, Map.of()).topics("orders").run(none));
    rejected(
        "valueDeserializer",
        () -> KafkaOnce.of(CLIENT, Map.of("value.deserializer", Order.Reader.class)));
  }

  @EnableKafka
  static class Application {
    @Bean(destroyMethod = "")
    Onceward onceward() {
      return CLIENT;
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
      var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
      factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(Map.of()));
      factory.setAutoStartup(false);
      return factory;
    }
  }

  private static AnnotationConfigApplicationContext start(Class<?> listener) {
    return new AnnotationConfigApplicationContext(
        Application.class, OncewardAutoConfiguration.class, listener);
  }

  static class WithoutDeadLetters {
    @KafkaListener(topics = "orders")
    @Once
    void apply(ConsumerRecord<String, String> record) {}
  }

  static class Batch {
    @KafkaListener(topics = "orders")
    @Once(deadLetters = "dead")
    void apply(List<ConsumerRecord<String, String>> records) {}
  }

  static class Manual {
    @KafkaListener(topics = "orders")
    @Once(deadLetters = "dead")
    void apply(ConsumerRecord<String, String> record, Acknowledgment acknowledgment) {}
  }

  static class Swallowing {
    @KafkaListener(topics = "orders", errorHandler = "ignore")
    @Once(deadLetters = "dead")
    void apply(ConsumerRecord<String, String> record) {}
  }

  static class NoListener {
    @Once(deadLetters = "dead")
    void apply(ConsumerRecord<String, String> record) {}
  }

  @KafkaListener(topics = "orders")
  static class ClassLevel {
    @KafkaHandler
    @Once(inTx = true)
    void apply(String value) {}
  }

  static class OwnPattern {
    @KafkaListener(topicPattern = "orders.*")
    @Once(deadLetters = "orders.dead")
    void apply(ConsumerRecord<String, String> record) {}
  }

  static class OwnPartition {
    @KafkaListener(topicPartitions = @TopicPartition(topic = "dead", partitions = "0"))
    @Once(deadLetters = "dead")
    void apply(ConsumerRecord<String, String> record) {}
  }

  @Test
  void aListenerThatWouldConsumeItsDeadLettersFailsTheStartup() {
    rejected(
        "topicPattern matches the dead-letter topic orders.dead", () -> start(OwnPattern.class));
    rejected("consumed topics", () -> start(OwnPartition.class));
  }

  @Test
  void aListenerThatCouldLoseRecordsFailsTheStartup() {
    rejected("set deadLetters", () -> start(WithoutDeadLetters.class));
    rejected("cannot take a batch", () -> start(Batch.class));
    rejected("remove the Acknowledgment", () -> start(Manual.class));
    rejected("remove errorHandler", () -> start(Swallowing.class));
    rejected("move @KafkaListener from the class", () -> start(ClassLevel.class));
    rejected("needs @KafkaListener", () -> start(NoListener.class));
  }

  static class Mixed {
    @KafkaListener(id = "once", topics = "orders")
    @Once(deadLetters = "dead")
    void once(ConsumerRecord<String, String> record) {}

    @KafkaListener(id = "plain", topics = "orders")
    void plain(String value) {}
  }

  @Test
  void otherListenersKeepTheirErrorHandler() {
    try (var context = start(Mixed.class)) {
      assertEquals("OncewardErrorHandler", handlerOf(context, "once").getClass().getSimpleName());
      assertNull(handlerOf(context, "plain"));
    }
  }

  static class Keyed {
    @KafkaListener(id = "keyed", topicPattern = "orders")
    @Once(operation = "apply", key = "#value")
    void keyed(String value) {}
  }

  @KafkaListener(topics = "orders")
  static class KeyedHandler {
    @KafkaHandler
    @Once(operation = "apply", key = "#value")
    void handler(String value) {}
  }

  static class KeyedBatch {
    @KafkaListener(topics = "orders", batch = "true")
    @Once(operation = "apply", key = "#values[0]")
    void batch(List<String> values) {}
  }

  private static AnnotationConfigApplicationContext startWithProperty(Class<?> listener) {
    var context = new AnnotationConfigApplicationContext();
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("test", Map.of("onceward.kafka.dead-letters", "dead")));
    context.register(Application.class, OncewardAutoConfiguration.class, listener);
    context.refresh();
    return context;
  }

  @Test
  void aListenerWithAKeyUsesThePropertyOrFailsTheStartup() {
    try (var context = startWithProperty(Keyed.class)) {
      assertEquals("OncewardErrorHandler", handlerOf(context, "keyed").getClass().getSimpleName());
    }
    rejected("set deadLetters or onceward.kafka.dead-letters", () -> start(Keyed.class));
    rejected("move @KafkaListener", () -> startWithProperty(KeyedHandler.class));
    rejected("cannot take a batch", () -> startWithProperty(KeyedBatch.class));
  }

  private static Object handlerOf(AnnotationConfigApplicationContext context, String id) {
    var container = context.getBean(KafkaListenerEndpointRegistry.class).getListenerContainer(id);
    return ((AbstractMessageListenerContainer<?, ?>) container).getCommonErrorHandler();
  }
}
