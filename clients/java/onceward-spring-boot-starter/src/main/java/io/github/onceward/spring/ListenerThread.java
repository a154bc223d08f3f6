package io.github.onceward.spring;

import io.github.onceward.kafka.RecordCalls;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.core.task.support.TaskExecutorAdapter;
import org.springframework.kafka.listener.AbstractMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;

/** The state of one consumer thread of a listener that has an {@link OncewardErrorHandler}. */
final class ListenerThread {
  private static final ThreadLocal<ListenerThread> CURRENT = new ThreadLocal<>();

  /** One per partition is needed. The others are left from partitions that have moved. */
  private static final int TRIES_MAX = 10_000;

  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(2);

  final Method method;
  final RawRecords rawRecords;

  /** The topics of the assigned partitions. */
  List<String> topics = List.of();

  private final Map<Object, RecordCalls.Try> tries = new LinkedHashMap<>();

  private final RecreatedTopics watcher;

  /** After an immediate pause, Spring holds records that it has polled but not delivered. */
  private final boolean mayHoldRecords;

  private Map<TopicPartition, OffsetAndMetadata> idleCommit = Map.of();

  private ListenerThread(
      Method method, RawRecords rawRecords, RecreatedTopics watcher, boolean mayHoldRecords) {
    this.watcher = watcher;
    this.mayHoldRecords = mayHoldRecords;
    this.method = method;
    this.rawRecords = rawRecords;
  }

  /** Null on any other thread. */
  static ListenerThread current() {
    return CURRENT.get();
  }

  /** Gives each consumer thread of the container its state. */
  static void install(
      AbstractMessageListenerContainer<?, ?> container,
      Method method,
      Map<String, Object> config,
      RecreatedTopics watcher) {
    ContainerProperties properties = container.getContainerProperties();
    var executor =
        new TaskExecutorAdapter(
            Objects.requireNonNullElseGet(
                properties.getListenerTaskExecutor(),
                () -> new SimpleAsyncTaskExecutor(container.getBeanName() + "-C-")));
    executor.setTaskDecorator(consumer ->
        () -> {
          try (RawRecords rawRecords = new RawRecords(config)) {
            CURRENT.set(
                new ListenerThread(method, rawRecords, watcher, properties.isPauseImmediate()));
            watcher.watchAssignedTopics();
            consumer.run();
          } finally {
            CURRENT.remove();
          }
        });
    properties.setListenerTaskExecutor(executor);
  }

  /**
   * Call it after an empty poll. It commits past the markers that end a producer's transactions,
   * which would otherwise count as lag.
   */
  void commitPositions(Consumer<?, ?> consumer) {
    if (consumer == null || mayHoldRecords) {
      return;
    }
    Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
    try {
      for (TopicPartition partition : consumer.assignment()) {
        positions.put(partition, watcher.commitOf(consumer.position(partition, Duration.ZERO)));
      }
      if (!positions.equals(idleCommit)) {
        consumer.commitSync(positions, COMMIT_TIMEOUT);
        idleCommit = positions;
      }
    } catch (WakeupException e) {
      throw e;
    } catch (KafkaException e) {
      // The next idle poll tries again.
    }
  }

  /** Keeps the try of a record that will be delivered again. */
  void keep(Object record, RecordCalls.Try tried) {
    tries.put(record, tried);
    if (tries.size() > TRIES_MAX) {
      tries.remove(tries.keySet().iterator().next());
    }
  }

  /** The record's previous try, or null. */
  RecordCalls.Try take(Object record) {
    return tries.remove(record);
  }
}
