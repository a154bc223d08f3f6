package io.github.onceward.test.kafka;

import com.zaxxer.hikari.HikariDataSource;
import io.github.onceward.Onceward;
import io.github.onceward.kafka.DeadLetters;
import io.github.onceward.kafka.KafkaOnce;
import java.sql.Connection;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The consumers that test/queues/kafka/README.md describes, with KafkaOnce. */
public final class PlainConsumers {
  private static final String TOPIC = System.getenv("TOPIC");

  private PlainConsumers() {}

  public static void main(String[] args) {
    HikariDataSource database = new HikariDataSource();
    database.setJdbcUrl(System.getenv("JDBC_URL"));
    database.setMinimumIdle(1);
    Onceward onceward = Onceward.builder().maxAttempts(3).build();
    for (String name : System.getenv("CONSUMERS").split(",")) {
      new Thread(
              () -> {
                try {
                  consume(name, onceward, database);
                } catch (RuntimeException e) {
                  System.out.println(name + ": " + e.getMessage());
                }
              })
          .start();
    }
  }

  private static String topicOf(String name, String group) {
    return switch (name) {
      case "audit" -> TOPIC + ".plain";
      case "billing" -> TOPIC + ".shared";
      default -> group;
    };
  }

  private static void consume(String name, Onceward onceward, HikariDataSource database) {
    String group = name.equals("orders") ? TOPIC : TOPIC + "." + name;
    Map<String, Object> config =
        Map.of(
            "bootstrap.servers",
            System.getenv("KAFKA_BROKERS"),
            "group.id",
            group,
            "enable.auto.commit",
            true,
            "heartbeat.interval.ms",
            500,
            "session.timeout.ms",
            2000,
            "max.poll.interval.ms",
            5000);
    var consumer =
        KafkaOnce.of(onceward, config, new StringDeserializer(), new Order.Reader())
            .topics(topicOf(name, group))
            .deadLetters(TOPIC + ".dead");
    switch (name) {
      case "keyed" ->
          consumer
              .key(record -> record.value().id())
              .deadLetters((record, reason) ->
                  System.out.println(record.offset() + ": function got " + reason));
      case "billing" -> consumer.key(record -> record.value().id());
      case "ordered" ->
          consumer
              .inOrder(record -> record.key(), record -> record.value().version())
              .gapTimeout(Duration.ofSeconds(2));
      case "stopping" -> consumer.deadLetters(DeadLetters.STOP);
      case "uncopied" -> consumer.deadLetters(TOPIC + ".missing");
      case "wrong" -> consumer.leaseTime(Duration.ofMillis(1));
      case "misspelt" -> consumer.maxAttempts(-1);
      default -> {}
    }
    if (name.equals("held") || name.equals("failing")) {
      consumer.run((record, attempt) -> {
        try (Connection connection = database.getConnection()) {
          Order.insert(connection, "", record);
        }
      });
    } else if (name.equals("batched") || System.getenv("BATCHED") != null) {
      consumer.runInTx(database, (record, tx) -> Order.insert(tx, "", record));
    } else {
      String prefix = Map.of("audit", "audit-", "billing", "fatal-").getOrDefault(name, "");
      consumer
          .repeatable()
          .run((record, attempt) -> attempt.inTx(database, tx -> Order.insert(tx, prefix, record)));
    }
  }
}
