package io.github.onceward.kafka;

import io.github.onceward.Attempt;
import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.TxBatch;
import java.sql.Connection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import javax.sql.DataSource;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A Kafka consumer that runs the effect of each record once, in order within a partition, and
 * commits a record only after it has been processed or dead-lettered. Needs kafka-clients.
 *
 * @param <K> the type of the record keys
 * @param <V> the type of the record values
 */
public final class KafkaOnce<K, V> extends RecordCalls<KafkaOnce<K, V>> implements AutoCloseable {
  /** The effect of a record. It is called on several threads, one per partition at a time. */
  @FunctionalInterface
  public interface Handler<K, V> {
    /** Runs the effect. Exceptions are treated as in {@link io.github.onceward.Effect#run}. */
    void handle(ConsumerRecord<K, V> record, Attempt attempt) throws Exception;
  }

  /** The effect of a record that consists only of writes to a transaction. */
  @FunctionalInterface
  public interface TxHandler<K, V> {
    /** May run again after a rollback. It must not commit, roll back or close the connection. */
    void handle(ConsumerRecord<K, V> record, Connection tx) throws Exception;
  }

  private final Map<String, Object> config = new HashMap<>();
  private final RecordDecoder<K, V> decoder;
  private final AtomicBoolean hasStarted = new AtomicBoolean();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile boolean isClosed;
  private List<String> topics = List.of();
  private String deadLetterTopic;
  private DeadLetters deadLetters;
  private String operation;
  private Function<ConsumerRecord<K, V>, String> key = KafkaRecords::keyOf;
  private Function<ConsumerRecord<K, V>, ?> fingerprint;
  private BiConsumer<ConsumerRecord<K, V>, Handling> ordering = (record, call) -> {};
  private Duration gapTimeout = Delivery.GAP_TIMEOUT;
  private int concurrency = 16;

  private KafkaOnce(Onceward client, Map<?, ?> config, RecordDecoder<K, V> decoder) {
    super(client);
    this.decoder = decoder;
    config.forEach((name, value) -> this.config.put(name.toString(), value));
    this.config.put("enable.auto.commit", false);
    this.config.putIfAbsent("isolation.level", "read_committed");
    this.config.putIfAbsent("auto.offset.reset", "earliest");
  }

  /**
   * A consumer of UTF-8 text.
   *
   * @param config the consumer's settings, as a map or {@code Properties}
   */
  public static KafkaOnce<String, String> of(Onceward client, Map<?, ?> config) {
    for (String name : List.of("key.deserializer", "value.deserializer")) {
      require(
          !config.containsKey(name) || config.get(name).toString().endsWith(".StringDeserializer"),
          name
              + " is not read: use KafkaOnce.of(client, config, keyDeserializer, valueDeserializer)");
    }
    return of(client, config, new StringDeserializer(), new StringDeserializer());
  }

  /** A consumer with deserializers that are already configured. The caller closes them. */
  public static <K, V> KafkaOnce<K, V> of(
      Onceward client, Map<?, ?> config, Deserializer<K> keys, Deserializer<V> values) {
    return new KafkaOnce<>(client, config, new RecordDecoder<>(keys, values));
  }

  /** The topics to subscribe to. Required. */
  public KafkaOnce<K, V> topics(String... names) {
    topics = List.of(names);
    return this;
  }

  /** Copies records that cannot be processed to this topic. A destination is required. */
  public KafkaOnce<K, V> deadLetters(String topic) {
    deadLetterTopic = Objects.requireNonNull(topic);
    return this;
  }

  /** Passes records that cannot be processed to a function, or to {@link DeadLetters#STOP}. */
  public KafkaOnce<K, V> deadLetters(DeadLetters destination) {
    deadLetterTopic = null;
    deadLetters = Objects.requireNonNull(destination);
    return this;
  }

  /**
   * Replaces the default operation, {@code group/topic}. After a change, records that were already
   * processed are no longer recognized as duplicates.
   */
  public KafkaOnce<K, V> operation(String name) {
    operation = Objects.requireNonNull(name);
    return this;
  }

  /** Computes the idempotency key, instead of {@link KafkaRecords#keyOf}. */
  public KafkaOnce<K, V> key(Function<ConsumerRecord<K, V>, String> keyOf) {
    key = Objects.requireNonNull(keyOf);
    return this;
  }

  /** Computes the fingerprint, instead of the raw value. Null from the function means none. */
  public KafkaOnce<K, V> fingerprint(Function<ConsumerRecord<K, V>, ?> fingerprintOf) {
    fingerprint = Objects.requireNonNull(fingerprintOf);
    return this;
  }

  /** Applies the records of each stream by sequence number, starting at 1. */
  public KafkaOnce<K, V> inOrder(
      Function<ConsumerRecord<K, V>, String> stream,
      ToLongFunction<ConsumerRecord<K, V>> sequence) {
    ordering = (record, call) -> call.inOrder(streamOf(stream, record), numberOf(sequence, record));
    return this;
  }

  /** Skips a record unless its version is above all that have run in its stream. */
  public KafkaOnce<K, V> newerOnly(
      Function<ConsumerRecord<K, V>, String> stream, ToLongFunction<ConsumerRecord<K, V>> version) {
    ordering =
        (record, call) -> call.newerOnly(streamOf(stream, record), numberOf(version, record));
    return this;
  }

  /**
   * How long a record waits for an earlier sequence number before it is dead-lettered. The default
   * is 1 min.
   */
  public KafkaOnce<K, V> gapTimeout(Duration timeout) {
    require(!timeout.isNegative(), "gapTimeout must not be negative");
    gapTimeout = timeout;
    return this;
  }

  /** How many partitions are processed at the same time: 16 by default. */
  public KafkaOnce<K, V> concurrency(int partitions) {
    require(partitions > 0, "concurrency must be at least 1");
    concurrency = partitions;
    return this;
  }

  /**
   * Consumes until {@link #close}, an interrupt or the JVM's shutdown. It then waits up to 10 s for
   * running effects, and commits.
   *
   * @throws IllegalArgumentException if an option is missing or invalid
   * @throws ConsumerStoppedException if the sidecar rejects an option, or for {@link
   *     DeadLetters#STOP}
   */
  public void run(Handler<K, V> handler) {
    consume(handler, null);
  }

  /**
   * As {@link #run} with {@link #repeatable} and {@link Attempt#inTx}, but up to 50 records of a
   * partition share a transaction, and need no call to the sidecar. After an error the transaction
   * is rolled back, and its records are processed one by one.
   */
  public void runInTx(DataSource database, TxHandler<K, V> handler) {
    Objects.requireNonNull(database);
    repeatable();
    withoutDefaultRetryWindow();
    consume(
        (record, attempt) -> attempt.inTx(database, tx -> handler.handle(record, tx)),
        new TxBatches(database, (batch, raw) -> addTo(batch, raw, handler)));
  }

  private void consume(Handler<K, V> handler, PartitionWorker.Batcher batcher) {
    checkOptions();
    require(!topics.isEmpty(), "call topics(...)");
    require(config.get("group.id") != null, "set group.id in the configuration");
    require(
        deadLetters != null || deadLetterTopic != null,
        "call deadLetters with a topic, a function or DeadLetters.STOP");
    String target =
        deadLetterTopic == null && deadLetters instanceof DeadLetterTopic given
            ? given.topic()
            : deadLetterTopic;
    require(
        target == null || !topics.contains(target),
        "deadLetters must not be one of the consumed topics");
    require(!hasStarted.getAndSet(true), "this consumer has already run: create a new one");
    Thread hook = new Thread(this::closeAndWait, "onceward-kafka-shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    try (DeadLetterTopic copies =
        deadLetterTopic == null ? null : new DeadLetterTopic(deadLetterTopic, config)) {
      DeadLetters destination = copies == null ? deadLetters : copies;
      new PollLoop(config, raw -> taskOf(raw, handler, destination), batcher, concurrency)
          .run(topics, () -> isClosed);
    } finally {
      ended.complete(null);
      try {
        Runtime.getRuntime().removeShutdownHook(hook);
      } catch (IllegalStateException shuttingDown) {
        // The hook is already running.
      }
    }
  }

  /** Makes {@link #run} return, without waiting for it. Any thread may call this. */
  @Override
  public void close() {
    isClosed = true;
  }

  private void closeAndWait() {
    close();
    ended.join();
  }

  private Supplier<Duration> taskOf(
      ConsumerRecord<byte[], byte[]> raw, Handler<K, V> handler, DeadLetters destination) {
    Delivery delivery =
        new Delivery(
            KafkaRecords.positionOf(raw),
            () -> RecordDecoder.RAW.decode(raw),
            destination,
            gapTimeout);
    return () -> TraceScope.within(raw.headers(), () -> tryRecord(raw, handler, delivery));
  }

  private Duration tryRecord(
      ConsumerRecord<byte[], byte[]> raw, Handler<K, V> handler, Delivery delivery) {
    Try tried;
    try {
      ConsumerRecord<K, V> record = decoder.decode(raw);
      tried =
          tryOnce(
              raw,
              operationOf(raw),
              keyOf(record),
              delivery.lastTry(),
              call -> setUp(call, raw, record),
              attempt -> handler.handle(record, attempt));
    } catch (RuntimeException e) {
      return delivery.afterBadRecord(e, operationOf(raw));
    }
    return delivery.after(tried);
  }

  private boolean addTo(
      TxBatch batch, ConsumerRecord<byte[], byte[]> raw, TxHandler<K, V> handler) {
    ConsumerRecord<K, V> record = decoder.decode(raw);
    String id = keyOf(record);
    Handling call = handle(operationOf(raw), id);
    setUp(call, raw, record);
    String releasedKey = KafkaRecords.releasedKeyOf(raw, id);
    return batch.add(
        call,
        releasedKey == null ? null : handle(operationOf(raw), releasedKey),
        tx ->
            TraceScope.<Void, Exception>within(
                raw.headers(),
                () -> {
                  handler.handle(record, tx);
                  return null;
                }));
  }

  private String operationOf(ConsumerRecord<?, ?> record) {
    return operation == null ? config.get("group.id") + "/" + record.topic() : operation;
  }

  private String keyOf(ConsumerRecord<K, V> record) {
    return KafkaRecords.requireName("idempotency key", key.apply(record));
  }

  private void setUp(
      Handling call, ConsumerRecord<byte[], byte[]> raw, ConsumerRecord<K, V> record) {
    Object value =
        fingerprint == null ? KafkaRecords.fingerprintOf(raw.value()) : fingerprint.apply(record);
    if (value != null) {
      call.fingerprint(value);
    }
    ordering.accept(record, call);
  }

  private String streamOf(
      Function<ConsumerRecord<K, V>, String> stream, ConsumerRecord<K, V> record) {
    return streamName(KafkaRecords.requireName("stream", stream.apply(record)));
  }

  private long numberOf(
      ToLongFunction<ConsumerRecord<K, V>> sequence, ConsumerRecord<K, V> record) {
    long number = sequence.applyAsLong(record);
    require(number >= 0, "the record's sequence number is negative");
    return number;
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
