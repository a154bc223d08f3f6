package io.github.onceward.kafka;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Keeps polling while workers run the effects, and commits what they have finished. */
final class PollLoop implements ConsumerRebalanceListener {
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(50);
  private static final long COMMIT_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** How long a revocation or shutdown waits for running effects, and then for its commit. */
  private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(10);

  private final Consumer<byte[], byte[]> consumer;
  private final PartitionWorker.Processor processor;
  private final PartitionWorker.Batcher batcher;
  private final TopicIds topicIds;
  private final ScheduledThreadPoolExecutor threads;
  private final Map<TopicPartition, PartitionWorker> workers = new HashMap<>();
  private final Map<TopicPartition, OffsetAndMetadata> committed = new HashMap<>();
  private final AtomicReference<Throwable> failure = new AtomicReference<>();
  private boolean isCommitting;
  private long committedAt = System.nanoTime();

  /** The batcher may be null. */
  PollLoop(
      Map<String, Object> config,
      PartitionWorker.Processor processor,
      PartitionWorker.Batcher batcher,
      int concurrency) {
    consumer =
        new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    topicIds = new TopicIds(config, () -> {});
    this.processor = processor;
    this.batcher = batcher;
    threads =
        new ScheduledThreadPoolExecutor(concurrency, task -> new Thread(task, "onceward-kafka"));
    threads.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /** Returns when asked to stop. Throws what a worker or the consumer has failed with. */
  void run(List<String> topics, BooleanSupplier isClosed) {
    try {
      consumer.subscribe(topics, this);
      while (!isClosed.getAsBoolean() && failure.get() == null) {
        rewindRecreated();
        dispatch(consumer.poll(POLL_TIMEOUT));
        commitInBackground();
      }
    } catch (InterruptException e) {
      // The same as close.
    } finally {
      boolean wasInterrupted = Thread.interrupted();
      onPartitionsRevoked(List.copyOf(workers.keySet()));
      threads.shutdown();
      topicIds.close();
      try {
        consumer.close();
      } catch (KafkaException e) {
        Delivery.LOGGER.log(System.Logger.Level.WARNING, "cannot close the consumer", e);
      }
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
    if (failure.get() instanceof Error error) {
      throw error;
    }
    if (failure.get() instanceof RuntimeException exception) {
      throw exception;
    }
  }

  private void rewindRecreated() {
    for (String topic : topicIds.forgetRecreated()) {
      List<TopicPartition> partitions =
          consumer.assignment().stream().filter(one -> one.topic().equals(topic)).toList();
      if (!partitions.isEmpty()) { // An empty list would rewind every partition.
        onPartitionsLost(partitions);
        onPartitionsAssigned(partitions);
        consumer.seekToBeginning(partitions);
      }
    }
  }

  private void dispatch(ConsumerRecords<byte[], byte[]> records) {
    for (TopicPartition partition : records.partitions()) {
      workers.computeIfAbsent(partition, ignored -> newWorker()).add(records.records(partition));
    }
    Set<TopicPartition> paused = consumer.paused();
    workers.forEach((partition, worker) -> {
      boolean isFull = worker.isFull();
      if (isFull && !paused.contains(partition)) {
        consumer.pause(List.of(partition));
      } else if (!isFull && paused.contains(partition)) {
        consumer.resume(List.of(partition));
      }
    });
  }

  private PartitionWorker newWorker() {
    return new PartitionWorker(
        threads, processor, batcher, error -> failure.compareAndSet(null, error));
  }

  private Map<TopicPartition, OffsetAndMetadata> uncommitted(
      Collection<TopicPartition> partitions) {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (TopicPartition partition : partitions) {
      OffsetAndMetadata finished = workers.get(partition).finished();
      OffsetAndMetadata last = committed.get(partition);
      if (finished != null && (last == null || last.offset() != finished.offset())) {
        String metadata = topicIds.metadataOf(List.of(partition.topic()));
        offsets.put(
            partition, new OffsetAndMetadata(finished.offset(), finished.leaderEpoch(), metadata));
      }
    }
    return offsets;
  }

  private void commitInBackground() {
    if (isCommitting || System.nanoTime() - committedAt < COMMIT_INTERVAL_NANOS) {
      return;
    }
    committedAt = System.nanoTime();
    consumer.assignment().stream().filter(workers::containsKey).forEach(this::skipToPosition);
    Map<TopicPartition, OffsetAndMetadata> offsets = uncommitted(workers.keySet());
    if (offsets.isEmpty()) {
      return;
    }
    isCommitting = true;
    consumer.commitAsync(
        offsets,
        (ignored, error) -> {
          isCommitting = false;
          if (error == null) {
            committed.putAll(offsets);
          } else {
            committedAt = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
            logFailedCommit(error);
          }
        });
  }

  /** Otherwise the marker that ends a producer's transaction would count as lag. */
  private void skipToPosition(TopicPartition partition) {
    try {
      workers.get(partition).skipTo(consumer.position(partition, Duration.ZERO));
    } catch (TimeoutException e) {
      // The position is not known yet.
    }
  }

  private static void logFailedCommit(Exception error) {
    Delivery.LOGGER.log(
        System.Logger.Level.WARNING,
        "cannot commit offsets; redelivered records will be skipped: " + error);
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    committed.keySet().removeAll(partitions);
    partitions.forEach(partition -> workers.computeIfAbsent(partition, ignored -> newWorker()));
    topicIds.assigned(consumer, partitions);
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    List<TopicPartition> active = partitions.stream().filter(workers::containsKey).toList();
    active.forEach(partition -> workers.get(partition).stop());
    long deadline = System.nanoTime() + DRAIN_TIMEOUT.toNanos();
    try {
      for (TopicPartition partition : active) {
        workers.get(partition).awaitRunning(deadline);
      }
      Map<TopicPartition, OffsetAndMetadata> offsets = uncommitted(active);
      if (!offsets.isEmpty()) {
        consumer.commitSync(offsets, DRAIN_TIMEOUT);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (KafkaException e) {
      logFailedCommit(e);
    } finally {
      onPartitionsLost(active);
    }
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    for (TopicPartition partition : partitions) {
      PartitionWorker worker = workers.remove(partition);
      if (worker != null) {
        worker.stop();
        // A pause would outlive a reassignment to this consumer, with no worker left to end it.
        if (consumer.paused().contains(partition)) {
          consumer.resume(List.of(partition));
        }
      }
    }
  }
}
