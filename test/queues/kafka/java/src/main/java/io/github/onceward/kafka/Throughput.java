package io.github.onceward.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.zaxxer.hikari.HikariDataSource;
import io.github.onceward.Onceward;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The consumers of bench/kafka. It reads one command per line and prints one number for each. It is
 * in the adapter's package so that the baseline can be the same poll loop without deduplication.
 */
public final class Throughput {
  private static final int PARTITIONS = 16;
  private static final String BODY = "x".repeat(1000);
  private static final String BROKERS = System.getenv("KAFKA_BROKERS");

  private final HikariDataSource database = new HikariDataSource();
  private volatile long delayMs;

  private Throughput() throws SQLException {
    database.setJdbcUrl(System.getenv("JDBC_URL"));
    database.setMaximumPoolSize(PARTITIONS);
    execute(Onceward.SCHEMA);
    execute("CREATE TABLE orders (n BIGSERIAL PRIMARY KEY, body TEXT NOT NULL)");
  }

  public static void main(String[] args) throws Exception {
    Throughput bench = new Throughput();
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      String[] words = line.split(" ");
      int count = Integer.parseInt(words[2]);
      bench.delayMs = words.length > 4 ? Long.parseLong(words[4]) : 0;
      double result =
          switch (words[0]) {
            case "fill" -> fill(words[1], count);
            case "heap" -> bench.heapMb(false, words[1], words[3]);
            case "batched-heap" -> bench.heapMb(true, words[1], words[3]);
            default -> bench.recordsPerSecond(words[0], words[1], count, words[3]);
          };
      System.out.println("result " + result);
    }
  }

  private static int fill(String topic, int count) throws Exception {
    // With several requests in flight, a topic that is still being created can reject the first
    // batch after it has accepted the second.
    Map<String, Object> config =
        Map.of("bootstrap.servers", BROKERS, "max.in.flight.requests.per.connection", 1);
    try (Admin admin = Admin.create(config)) {
      admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1))).all().get();
    }
    try (var producer =
        new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      for (int n = 0; n < count; n++) {
        producer.send(new ProducerRecord<>(topic, n % PARTITIONS, null, BODY));
      }
    }
    return count;
  }

  private static Map<String, Object> newGroup() {
    return Map.of(
        "bootstrap.servers",
        BROKERS,
        "group.id",
        UUID.randomUUID().toString(),
        "auto.offset.reset",
        "earliest",
        "enable.auto.commit",
        false,
        "isolation.level",
        "read_committed");
  }

  /** Timed from the first insert to the last, and checked against the table. */
  private double recordsPerSecond(String variant, String topic, int count, String sidecar)
      throws Exception {
    execute("TRUNCATE orders, onceward_effects");
    AtomicInteger done = new AtomicInteger();
    long[] times = new long[2];
    Runnable tick =
        () -> {
          int n = done.incrementAndGet();
          if (n == 1 || n == count) {
            times[n == 1 ? 0 : 1] = System.nanoTime();
          }
        };
    if (List.of("plain", "serial", "plain-batched").contains(variant)) {
      PartitionWorker.Processor processor =
          record ->
              () -> {
                insert(new String(record.value(), UTF_8));
                tick.run();
                return Duration.ZERO;
              };
      PartitionWorker.Batcher batcher =
          variant.equals("plain-batched") ? records -> insertAll(records, tick) : null;
      new PollLoop(newGroup(), processor, batcher, variant.equals("serial") ? 1 : PARTITIONS)
          .run(List.of(topic), () -> done.get() >= count);
    } else {
      consumeOnce(
          variant,
          topic,
          sidecar,
          () -> {
            tick.run();
            return done.get() >= count;
          });
    }
    try (Connection connection = database.getConnection();
        var rows = connection.createStatement().executeQuery("SELECT count(*) FROM orders")) {
      if (!rows.next() || rows.getInt(1) != count) {
        throw new IllegalStateException(variant + " inserted " + rows.getInt(1) + " of " + count);
      }
    }
    return (count - 1) * 1e9 / (times[1] - times[0]);
  }

  /** One insert per record and one commit, as runInTx does but without its rows. */
  private PartitionWorker.Progress insertAll(
      List<ConsumerRecord<byte[], byte[]>> records, Runnable tick) {
    try (Connection tx = database.getConnection()) {
      tx.setAutoCommit(false);
      for (ConsumerRecord<byte[], byte[]> record : records) {
        insert(tx, new String(record.value(), UTF_8));
        tick.run();
      }
      tx.commit();
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
    return new PartitionWorker.Progress(records.size(), 0, Duration.ZERO);
  }

  private void consumeOnce(String variant, String topic, String sidecar, BooleanSupplier isLast) {
    try (Onceward client = Onceward.builder().address(sidecar).build()) {
      var consumer = KafkaOnce.of(client, newGroup()).topics(topic).deadLetters(DeadLetters.STOP);
      if (variant.equals("batched")) {
        consumer.runInTx(
            database,
            (record, tx) -> {
              insert(tx, record.value());
              if (isLast.getAsBoolean()) {
                consumer.close();
              }
            });
        return;
      }
      boolean inTx = variant.equals("in-tx");
      (inTx ? consumer.repeatable() : consumer)
          .run((record, attempt) -> {
            if (inTx) {
              attempt.inTx(database, tx -> insert(tx, record.value()));
            } else {
              insert(record.value());
            }
            if (isLast.getAsBoolean()) {
              consumer.close();
            }
          });
    }
  }

  /** The live heap while every partition's effect is stuck and the buffers have filled. */
  private double heapMb(boolean isBatched, String topic, String sidecar) throws Exception {
    CountDownLatch stuck = new CountDownLatch(PARTITIONS);
    CompletableFuture<Double> heap = new CompletableFuture<>();
    try (Onceward client = Onceward.builder().address(sidecar).build()) {
      var consumer = KafkaOnce.of(client, newGroup()).topics(topic).deadLetters(DeadLetters.STOP);
      KafkaOnce.TxHandler<String, String> effect =
          (record, tx) -> {
            stuck.countDown();
            stuck.await();
            if (record.partition() == 0 && !heap.isDone()) {
              Thread.sleep(5000);
              System.gc();
              consumer.close();
              heap.complete(
                  ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() / 1e6);
            }
            heap.join();
          };
      if (isBatched) {
        consumer.runInTx(database, effect);
      } else {
        consumer.run((record, attempt) -> effect.handle(record, null));
      }
    }
    return heap.join();
  }

  private void insert(String body) {
    try (Connection connection = database.getConnection()) {
      insert(connection, body);
      if (delayMs > 0) {
        Thread.sleep(delayMs);
      }
    } catch (SQLException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void insert(Connection connection, String body) throws SQLException {
    try (PreparedStatement insert =
        connection.prepareStatement("INSERT INTO orders (body) VALUES (?)")) {
      insert.setString(1, body);
      insert.execute();
    }
  }

  private void execute(String statement) throws SQLException {
    try (Connection connection = database.getConnection()) {
      connection.createStatement().execute(statement);
    }
  }
}
