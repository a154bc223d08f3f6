package io.github.onceward.spring;

import io.github.onceward.kafka.DeadLetterTopic;
import io.github.onceward.kafka.DeadLetters;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.config.BeanExpressionContext;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.kafka.annotation.KafkaListenerAnnotationBeanPostProcessor;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.AbstractKafkaListenerContainerFactory;
import org.springframework.kafka.config.ContainerPostProcessor;
import org.springframework.kafka.listener.AbstractMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.support.Acknowledgment;

/**
 * Gives each Kafka listener with {@link Once} an {@link OncewardErrorHandler} and safe consumer
 * settings. Other listeners are not affected.
 */
final class OnceListeners
    implements KafkaListenerAnnotationBeanPostProcessor.AnnotationEnhancer, AutoCloseable {
  private static final String DEAD_LETTERS = "onceward.kafka.dead-letters";

  private final ConfigurableListableBeanFactory beans;
  private final Environment environment;
  private final AtomicInteger count = new AtomicInteger();
  private final List<DeadLetterTopic> topics = new CopyOnWriteArrayList<>();

  OnceListeners(ConfigurableListableBeanFactory beans, Environment environment) {
    this.beans = beans;
    this.environment = environment;
  }

  @Override
  public Map<String, Object> apply(Map<String, Object> attributes, AnnotatedElement element) {
    Once once = AnnotatedElementUtils.findMergedAnnotation(element, Once.class);
    if (once == null
        || !(element instanceof Method method)
        || !OnceMethod.isListener(once, method)) {
      return attributes;
    }
    String deadLetters =
        once.deadLetters().isEmpty()
            ? environment.getProperty(DEAD_LETTERS, "")
            : environment.resolveRequiredPlaceholders(once.deadLetters());
    OnceMethod.require(
        method,
        !deadLetters.isEmpty(),
        "set deadLetters or " + DEAD_LETTERS + " to a topic, to @beanName or to Once.STOP");
    check(method, attributes);
    ContainerPostProcessor<Object, Object, AbstractMessageListenerContainer<Object, Object>> setUp =
        container -> configure(container, method, attributes, deadLetters);
    String name = "oncewardListener" + count.incrementAndGet();
    beans.registerSingleton(name, setUp);
    Map<String, Object> enhanced = new HashMap<>(attributes);
    enhanced.put("containerPostProcessor", name);
    enhanced.put("batch", "false");
    return enhanced;
  }

  /** Rejects whatever would commit a record behind the error handler's back. */
  private static void check(Method method, Map<String, Object> attributes) {
    List<Class<?>> parameters = List.of(method.getParameterTypes());
    OnceMethod.require(
        method,
        parameters.contains(ConsumerRecord.class),
        "a listener needs a ConsumerRecord parameter, and cannot take a batch");
    OnceMethod.require(
        method,
        !parameters.contains(Acknowledgment.class),
        "remove the Acknowledgment parameter: a record is committed after its effect");
    OnceMethod.require(method, method.getReturnType() == void.class, "a listener must return void");
    OnceMethod.require(
        method,
        !AnnotatedElementUtils.hasAnnotation(method, RetryableTopic.class),
        "remove @RetryableTopic: records are retried in place");
    for (String name : List.of("errorHandler", "containerPostProcessor")) {
      OnceMethod.require(
          method, "".equals(attributes.get(name)), "remove " + name + " from @KafkaListener");
    }
  }

  private void configure(
      AbstractMessageListenerContainer<?, ?> container,
      Method method,
      Map<String, Object> attributes,
      String deadLetters) {
    ContainerProperties properties = container.getContainerProperties();
    OnceMethod.require(
        method,
        properties.getKafkaAwareTransactionManager() == null,
        "Kafka transactions are not supported: use a container factory without them");
    OnceMethod.require(
        method,
        properties.getTopics() == null
            || !Arrays.asList(properties.getTopics()).contains(deadLetters),
        "deadLetters must not be one of the consumed topics");
    Map<String, Object> config =
        new HashMap<>(factoryOf(attributes).getConsumerFactory().getConfigurationProperties());
    Properties overrides = new Properties();
    Properties given = properties.getKafkaConsumerProperties();
    given.stringPropertyNames().forEach(name -> overrides.put(name, given.getProperty(name)));
    overrides.putAll(given);
    overrides.put("enable.auto.commit", "false");
    if (!config.containsKey("auto.offset.reset")) {
      overrides.putIfAbsent("auto.offset.reset", "earliest");
    }
    // Spring Boot always configures a level, so the factory does not show whether one was chosen.
    if (!environment.containsProperty("spring.kafka.consumer.isolation-level")) {
      overrides.putIfAbsent("isolation.level", "read_committed");
    }
    overrides.forEach((name, value) -> config.put(name.toString(), value));
    properties.setKafkaConsumerProperties(overrides);
    properties.setAckMode(ContainerProperties.AckMode.BATCH);
    properties.setAsyncAcks(false);
    properties.setStopImmediate(true);
    container.setCommonErrorHandler(
        new OncewardErrorHandler(destinationOf(deadLetters, config), new RawRecords(config)));
  }

  private AbstractKafkaListenerContainerFactory<?, ?, ?> factoryOf(Map<String, Object> attributes) {
    String text =
        environment.resolveRequiredPlaceholders((String) attributes.get("containerFactory"));
    Object factory =
        text.isEmpty()
            ? KafkaListenerAnnotationBeanPostProcessor
                .DEFAULT_KAFKA_LISTENER_CONTAINER_FACTORY_BEAN_NAME
            : beans
                .getBeanExpressionResolver()
                .evaluate(text, new BeanExpressionContext(beans, null));
    return (AbstractKafkaListenerContainerFactory<?, ?, ?>)
        (factory instanceof String name ? beans.getBean(name) : factory);
  }

  private DeadLetters destinationOf(String deadLetters, Map<String, Object> config) {
    if (deadLetters.equals(Once.STOP)) {
      return DeadLetters.STOP;
    }
    if (deadLetters.startsWith("@")) {
      return beans.getBean(deadLetters.substring(1), DeadLetters.class);
    }
    DeadLetterTopic topic = new DeadLetterTopic(deadLetters, config);
    topics.add(topic);
    return topic;
  }

  @Override
  public void close() {
    topics.forEach(DeadLetterTopic::close);
  }
}
