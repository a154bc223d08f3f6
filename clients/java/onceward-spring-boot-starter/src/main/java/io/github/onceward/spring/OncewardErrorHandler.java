package io.github.onceward.spring;

import io.github.onceward.kafka.ConsumerStoppedException;
import io.github.onceward.kafka.DeadLetters;
import io.github.onceward.kafka.Delivery;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RecordDeserializationException;
import org.springframework.kafka.listener.CommonErrorHandler;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.kafka.support.converter.ConversionException;
import org.springframework.kafka.support.serializer.DeserializationException;
import org.springframework.messaging.converter.MessageConversionException;
import org.springframework.messaging.handler.invocation.MethodArgumentResolutionException;

/**
 * The error handler of a listener with {@link Once}. Spring's default skips a record after ten
 * deliveries. This one pauses the partition and retries until the record is done or dead-lettered.
 */
final class OncewardErrorHandler implements CommonErrorHandler {
  private static final System.Logger LOGGER = System.getLogger("io.github.onceward.kafka");
  private static final int CAUSES_MAX = 20;

  /** Errors that Spring throws before it calls the method, and that a retry would repeat. */
  private static final List<Class<? extends Exception>> BAD_RECORD =
      List.of(
          DeserializationException.class,
          ConversionException.class,
          MessageConversionException.class,
          MethodArgumentResolutionException.class);

  private record Blocked(long offset, Delivery delivery) {}

  private final Once once;
  private final DeadLetters deadLetters;
  private final RecreatedTopics topics;
  private final Map<TopicPartition, Blocked> blocked = new ConcurrentHashMap<>();

  OncewardErrorHandler(Once once, DeadLetters deadLetters, RecreatedTopics topics) {
    this.once = once;
    this.deadLetters = deadLetters;
    this.topics = topics;
  }

  @Override
  public boolean seeksAfterHandling() {
    return true;
  }

  @Override
  public boolean isAckAfterHandle() {
    return false;
  }

  @Override
  public void handleRemaining(
      Exception thrown,
      List<ConsumerRecord<?, ?>> records,
      Consumer<?, ?> consumer,
      MessageListenerContainer container) {
    // Rewind first, so that nothing is skipped whatever fails below.
    Set<TopicPartition> rewound = new HashSet<>();
    for (ConsumerRecord<?, ?> record : records) {
      if (rewound.add(partitionOf(record))) {
        consumer.seek(partitionOf(record), record.offset());
      }
    }
    ConsumerRecord<?, ?> record = records.get(0);
    settle(
        partitionOf(record),
        record.offset(),
        delivery -> decide(delivery, thrown, record.topic()),
        consumer,
        container);
  }

  @Override
  public void handleOtherException(
      Exception thrown,
      Consumer<?, ?> consumer,
      MessageListenerContainer container,
      boolean isBatch) {
    if (thrown instanceof RecordDeserializationException bad) {
      settle(
          bad.topicPartition(),
          bad.offset(),
          delivery -> afterBadRecord(delivery, bad, bad.topicPartition().topic()),
          consumer,
          container);
    } else {
      LOGGER.log(System.Logger.Level.WARNING, "the consumer failed and will poll again: " + thrown);
    }
  }

  private Duration afterBadRecord(Delivery delivery, Exception error, String topic) {
    return delivery.afterBadRecord(error, ListenerCalls.operationOf(once, topic));
  }

  private Duration decide(Delivery delivery, Exception thrown, String topic) {
    for (Throwable cause :
        Stream.<Throwable>iterate(thrown, Objects::nonNull, Throwable::getCause)
            .limit(CAUSES_MAX)
            .toList()) {
      if (cause instanceof ListenerCalls.UnfinishedException unfinished) {
        return unfinished.tried == null
            ? afterBadRecord(delivery, unfinished, topic)
            : delivery.after(unfinished.tried);
      }
      if (cause instanceof ConsumerStoppedException stopped) {
        throw stopped;
      }
      if (BAD_RECORD.stream().anyMatch(type -> type.isInstance(cause))) {
        return afterBadRecord(delivery, (Exception) cause, topic);
      }
    }
    return delivery.afterError(thrown);
  }

  private void settle(
      TopicPartition partition,
      long offset,
      Function<Delivery, Duration> decision,
      Consumer<?, ?> consumer,
      MessageListenerContainer container) {
    Duration delay;
    try {
      delay = decision.apply(deliveryOf(partition, offset));
    } catch (ConsumerStoppedException e) {
      LOGGER.log(System.Logger.Level.ERROR, e.getMessage(), e.getCause());
      consumer.pause(consumer.assignment());
      // Stopping waits for this thread.
      new Thread(() -> container.stopAbnormally(() -> {}), "onceward-kafka-stop").start();
      return;
    }
    if (delay.isZero()) {
      blocked.remove(partition);
      consumer.seek(partition, offset + 1);
      commit(consumer, partition, offset + 1);
    } else {
      container.pausePartition(partition);
      CompletableFuture.delayedExecutor(delay.toMillis(), TimeUnit.MILLISECONDS)
          .execute(() -> container.resumePartition(partition));
    }
  }

  private Delivery deliveryOf(TopicPartition partition, long offset) {
    Blocked known = blocked.get(partition);
    if (known == null || known.offset != offset) {
      String position = partition.topic() + "/" + partition.partition() + "/" + offset;
      Delivery delivery =
          new Delivery(
              position,
              () -> ListenerThread.current().rawRecords.read(partition, offset),
              deadLetters,
              Delivery.GAP_TIMEOUT);
      known = new Blocked(offset, delivery);
      blocked.put(partition, known);
    }
    return known.delivery;
  }

  private void commit(Consumer<?, ?> consumer, TopicPartition partition, long offset) {
    try {
      consumer.commitSync(Map.of(partition, topics.commitOf(offset)));
    } catch (KafkaException e) {
      LOGGER.log(System.Logger.Level.WARNING, "cannot commit " + partition + ": " + e);
    }
  }

  private static TopicPartition partitionOf(ConsumerRecord<?, ?> record) {
    return new TopicPartition(record.topic(), record.partition());
  }
}
