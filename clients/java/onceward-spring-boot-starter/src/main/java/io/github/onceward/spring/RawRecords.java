package io.github.onceward.spring;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Reads records again for their fingerprints and dead letters, because Spring keeps only the
 * deserialized value. It belongs to one consumer thread, and connects at the first read.
 */
final class RawRecords implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(200);

  private final Map<String, Object> config;
  private final Deque<ConsumerRecord<byte[], byte[]>> fetched = new ArrayDeque<>();
  private Consumer<byte[], byte[]> consumer;

  RawRecords(Map<String, Object> consumerConfig) {
    config = new HashMap<>(consumerConfig);
    List.of("group.id", "group.instance.id", "client.id", "interceptor.classes", "max.poll.records")
        .forEach(config::remove);
    config.put("auto.offset.reset", "earliest");
    config.put("fetch.min.bytes", 1);
    config.put("fetch.max.wait.ms", 1); // A pending fetch would delay that of another partition.
  }

  /**
   * The raw form of a record; null if Kafka has deleted it meanwhile. Consecutive records share a
   * fetch.
   */
  ConsumerRecord<byte[], byte[]> find(ConsumerRecord<?, ?> record) {
    while (!fetched.isEmpty()) {
      ConsumerRecord<byte[], byte[]> next = fetched.remove();
      if (isSame(next, record)) {
        return next;
      }
    }
    var found = fetch(new TopicPartition(record.topic(), record.partition()), record.offset());
    return found != null && isSame(found, record) ? found : null;
  }

  /** Throws if the record is gone. The listener's next poll then continues after it. */
  ConsumerRecord<byte[], byte[]> read(TopicPartition partition, long offset) {
    ConsumerRecord<byte[], byte[]> found = fetch(partition, offset);
    if (found == null || found.offset() != offset) {
      throw new IllegalStateException("cannot read the record again");
    }
    return found;
  }

  private static boolean isSame(ConsumerRecord<?, ?> one, ConsumerRecord<?, ?> other) {
    return one.offset() == other.offset()
        && one.timestamp() == other.timestamp()
        && one.partition() == other.partition()
        && one.topic().equals(other.topic());
  }

  /** The first record from this offset on; null if there is none. */
  private ConsumerRecord<byte[], byte[]> fetch(TopicPartition partition, long offset) {
    fetched.clear();
    try {
      if (consumer == null) {
        consumer =
            new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
      }
      consumer.assign(List.of(partition));
      consumer.seek(partition, offset);
      for (long start = System.nanoTime(); System.nanoTime() - start < TIMEOUT.toNanos(); ) {
        consumer.poll(POLL_TIMEOUT).forEach(fetched::add);
        if (!fetched.isEmpty() || consumer.position(partition, TIMEOUT) != offset) {
          return fetched.poll();
        }
      }
    } catch (KafkaException e) {
      throw new TimeoutException(
          "cannot read the record again", e); // Retried, unlike a bad record.
    }
    throw new TimeoutException("cannot read the record again");
  }

  @Override
  public void close() {
    if (consumer != null) {
      consumer.close();
    }
  }
}
