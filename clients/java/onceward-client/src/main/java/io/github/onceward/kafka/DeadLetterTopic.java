package io.github.onceward.kafka;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.UnsupportedCompressionTypeException;
import org.apache.kafka.common.errors.UnsupportedForMessageFormatException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Copies dead letters to a topic with {@code acks=all}. It connects on first use. */
public final class DeadLetterTopic implements DeadLetters, AutoCloseable {
  /** Limits the wait for a missing topic or broker, after which the send fails and is retried. */
  private static final int TIMEOUT_MS = 10_000;

  private static final int RECORD_BYTES_MAX = 32 * 1024 * 1024;

  private final String topic;
  private final Map<String, Object> config;

  /** By compression type. Another thread may still use the first one after a rejection. */
  private final Map<Object, Producer<byte[], byte[]>> producers = new HashMap<>();

  private volatile Object compression;

  /** Uses the connection and security settings of the consumer's configuration. */
  public DeadLetterTopic(String topic, Map<String, Object> consumerConfig) {
    if (!topic.matches("[\\w.-]{1,249}")) {
      throw new IllegalArgumentException("deadLetters is not a valid topic name: \"" + topic + '"');
    }
    this.topic = topic;
    config = new HashMap<>(consumerConfig);
    Set<String> shared = ProducerConfig.configNames();
    ConsumerConfig.configNames().stream()
        .filter(name -> !shared.contains(name))
        .forEach(config::remove);
    config.remove(ProducerConfig.INTERCEPTOR_CLASSES_CONFIG);
    config.remove(ProducerConfig.TRANSACTIONAL_ID_CONFIG);
    config.put(ProducerConfig.ACKS_CONFIG, "all");
    config.putIfAbsent(ProducerConfig.LINGER_MS_CONFIG, 0);
    config.putIfAbsent(ProducerConfig.MAX_BLOCK_MS_CONFIG, TIMEOUT_MS);
    // Only the topic's size limit should reject a copy. That limit applies after compression, so
    // compress: the original may have fit only because it was compressed.
    config.putIfAbsent(ProducerConfig.MAX_REQUEST_SIZE_CONFIG, RECORD_BYTES_MAX);
    compression =
        Objects.requireNonNullElse(config.get(ProducerConfig.COMPRESSION_TYPE_CONFIG), "gzip");
  }

  /** The name of the topic. */
  public String topic() {
    return topic;
  }

  @Override
  public void accept(ConsumerRecord<byte[], byte[]> record, String reason)
      throws ExecutionException, InterruptedException {
    var copy = new ProducerRecord<>(topic, null, record.key(), record.value(), record.headers());
    try {
      producer(compression).send(copy).get();
    } catch (ExecutionException error) {
      // This is how a broker such as Event Hubs Standard rejects a compressed batch.
      if (!(error.getCause() instanceof UnsupportedForMessageFormatException
          || error.getCause() instanceof UnsupportedCompressionTypeException)) {
        throw error;
      }
      compression = "none";
      producer(compression).send(copy).get();
    }
  }

  private synchronized Producer<byte[], byte[]> producer(Object compressionType) {
    config.put(ProducerConfig.COMPRESSION_TYPE_CONFIG, compressionType);
    return producers.computeIfAbsent(
        compressionType,
        _ -> new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer()));
  }

  /** Drops pending sends. That is safe, because their source offsets are not committed yet. */
  @Override
  public synchronized void close() {
    producers.values().forEach(producer -> producer.close(Duration.ZERO));
  }
}
