package io.github.onceward.spring;

import io.github.onceward.kafka.TopicIds;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.listener.AbstractMessageListenerContainer;
import org.springframework.kafka.listener.ConsumerAwareRebalanceListener;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.support.TopicPartitionOffset;

/** Restarts a container when one of its topics is re-created, which discards the old offsets. */
final class RecreatedTopics implements ConsumerAwareRebalanceListener, AutoCloseable {
  private final AbstractMessageListenerContainer<?, ?> container;
  private final TopicIds ids;

  /** The application's own listener. */
  private final ConsumerRebalanceListener next;

  private boolean isClosed;

  RecreatedTopics(AbstractMessageListenerContainer<?, ?> container, Map<String, Object> config) {
    this.container = container;
    ids = new TopicIds(config, this::restart);
    ContainerProperties properties = container.getContainerProperties();
    ConsumerRebalanceListener given = properties.getConsumerRebalanceListener();
    next = given == null ? new ConsumerAwareRebalanceListener() {} : given;
    properties.setConsumerRebalanceListener(this);
    if (properties.getOffsetAndMetadataProvider() == null) {
      properties.setOffsetAndMetadataProvider((listener, offset) -> commitOf(offset));
    }
  }

  /** Call it on a consumer thread. */
  OffsetAndMetadata commitOf(long offset) {
    ListenerThread thread = ListenerThread.current();
    return new OffsetAndMetadata(offset, thread == null ? "" : ids.metadataOf(thread.topics));
  }

  /** The topics of {@code topicPartitions}, which are assigned without a rebalance. */
  static Stream<String> assignedTopicsOf(ContainerProperties properties) {
    return Stream.ofNullable(properties.getTopicPartitions())
        .flatMap(Arrays::stream)
        .map(TopicPartitionOffset::getTopic);
  }

  void watchAssignedTopics() {
    assignedTopicsOf(container.getContainerProperties()).forEach(ids::watch);
  }

  private void restart() {
    boolean wasRunning = container.isRunning();
    if (wasRunning) {
      CompletableFuture<Void> stopped = new CompletableFuture<>();
      container.stop(() -> stopped.complete(null));
      stopped.join();
    }
    ids.forgetRecreated();
    synchronized (this) {
      if (wasRunning && !isClosed) {
        container.start();
      }
    }
  }

  @Override
  public void onPartitionsAssigned(Consumer<?, ?> consumer, Collection<TopicPartition> partitions) {
    ListenerThread.current().topics =
        consumer.assignment().stream().map(TopicPartition::topic).distinct().toList();
    ids.assigned(consumer, partitions);
    if (next instanceof ConsumerAwareRebalanceListener aware) {
      aware.onPartitionsAssigned(consumer, partitions);
    } else {
      next.onPartitionsAssigned(partitions);
    }
  }

  @Override
  public void onPartitionsRevokedBeforeCommit(
      Consumer<?, ?> consumer, Collection<TopicPartition> partitions) {
    if (next instanceof ConsumerAwareRebalanceListener aware) {
      aware.onPartitionsRevokedBeforeCommit(consumer, partitions);
    } else {
      next.onPartitionsRevoked(partitions);
    }
  }

  @Override
  public void onPartitionsRevokedAfterCommit(
      Consumer<?, ?> consumer, Collection<TopicPartition> partitions) {
    if (next instanceof ConsumerAwareRebalanceListener aware) {
      aware.onPartitionsRevokedAfterCommit(consumer, partitions);
    }
  }

  @Override
  public void onPartitionsLost(Consumer<?, ?> consumer, Collection<TopicPartition> partitions) {
    if (next instanceof ConsumerAwareRebalanceListener aware) {
      aware.onPartitionsLost(consumer, partitions);
    } else {
      next.onPartitionsLost(partitions);
    }
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    ids.close();
  }
}
