package io.github.onceward.spring;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Reads a record again for its dead letter, because Spring keeps only the deserialized value. */
final class RawRecords {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final Map<String, Object> config;

  RawRecords(Map<String, Object> consumerConfig) {
    config = new HashMap<>(consumerConfig);
    List.of("group.id", "group.instance.id", "client.id", "interceptor.classes")
        .forEach(config::remove);
    config.put("auto.offset.reset", "earliest");
    config.put("max.poll.records", 1);
    config.put("fetch.min.bytes", 1);
    config.put("fetch.max.wait.ms", 50); // Closing waits for the next fetch.
  }

  /** Throws if the record is gone. The listener's next poll then continues after it. */
  ConsumerRecord<byte[], byte[]> read(TopicPartition partition, long offset) {
    try (var consumer =
        new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seek(partition, offset);
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(TIMEOUT)) {
        if (record.offset() == offset) {
          return record;
        }
      }
      throw new IllegalStateException("cannot read the record again");
    }
  }
}
