package io.github.onceward.test.kafka;

import io.github.onceward.kafka.DeadLetters;
import io.github.onceward.spring.Once;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;

/** The consumers that test/queues/kafka/README.md describes, as Spring Boot listeners. */
@EnableAutoConfiguration
public class SpringConsumers {
  public static void main(String[] args) {
    var context =
        SpringApplication.run(SpringConsumers.class, "--spring.kafka.listener.auto-startup=false");
    String topic = System.getenv("TOPIC");
    for (String name : System.getenv("CONSUMERS").split(",")) {
      String id = name.equals("orders") ? topic : topic + "." + name;
      context.getBean(KafkaListenerEndpointRegistry.class).getListenerContainer(id).start();
    }
  }

  @Bean
  DeadLetters printer() {
    return (record, reason) -> System.out.println(record.offset() + ": function got " + reason);
  }

  @Bean
  Listeners listeners(JdbcTemplate jdbc) {
    return new Listeners(jdbc);
  }

  static class Listeners {
    private final JdbcTemplate jdbc;

    Listeners(JdbcTemplate jdbc) {
      this.jdbc = jdbc;
    }

    private void insert(String prefix, ConsumerRecord<String, Order> record) {
      jdbc.execute(
          (ConnectionCallback<Void>)
              connection -> {
                Order.insert(connection, prefix, record);
                return null;
              });
    }

    @KafkaListener(id = "${TOPIC}", topics = "${TOPIC}")
    @KafkaListener(id = "${TOPIC}.plain", topics = "${TOPIC}.plain")
    @KafkaListener(id = "${TOPIC}.shared", topics = "${TOPIC}.shared")
    @KafkaListener(id = "${TOPIC}.recreated", topics = "${TOPIC}.recreated")
    @Once(inTx = true)
    void orders(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.audit", topics = "${TOPIC}.plain")
    @Once(inTx = true)
    void audit(ConsumerRecord<String, Order> record) {
      insert("audit-", record);
    }

    @KafkaListener(id = "${TOPIC}.held", topics = "${TOPIC}.held")
    @Once
    void held(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    /** Unknown outcomes are counted per method, so concurrent cases must not share this one. */
    @KafkaListener(id = "${TOPIC}.failing", topics = "${TOPIC}.failing")
    @Once
    void failing(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.billing", topics = "${TOPIC}.shared")
    @Once(inTx = true, key = "#record.value().id", deadLetters = "${TOPIC}.dead")
    void billing(ConsumerRecord<String, Order> record) {
      insert("fatal-", record);
    }

    @KafkaListener(
        id = "${TOPIC}.text",
        topics = "${TOPIC}.text",
        concurrency = "2",
        properties = "value.deserializer=org.apache.kafka.common.serialization.StringDeserializer")
    @Once(inTx = true)
    void text(ConsumerRecord<String, String> record) {
      jdbc.update("INSERT INTO orders (id) VALUES (?)", record.value());
    }

    /** Has only the property for its dead letters, and does not take the record. */
    @KafkaListener(id = "${TOPIC}.payload", topics = "${TOPIC}.payload")
    @Once(inTx = true, operation = "payload", key = "#order.id")
    void payload(Order order) {
      jdbc.update("INSERT INTO orders (id) VALUES (?)", order.id());
    }

    @KafkaListener(id = "${TOPIC}.keyed", topics = "${TOPIC}.keyed")
    @Once(inTx = true, key = "#record.value().id", deadLetters = "@printer")
    void keyed(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.stopping", topics = "${TOPIC}.stopping")
    @Once(inTx = true, fingerprint = "#record.value()", deadLetters = Once.STOP)
    void stopping(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.uncopied", topics = "${TOPIC}.uncopied")
    @Once(inTx = true, deadLetters = "${TOPIC}.missing")
    void uncopied(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.wrong", topics = "${TOPIC}.wrong")
    @Once(inTx = true, fingerprint = "1.5")
    void wrong(ConsumerRecord<String, Order> record) {
      insert("", record);
    }

    @KafkaListener(id = "${TOPIC}.misspelt", topics = "${TOPIC}.misspelt")
    @Once(inTx = true, key = "#record.value().idd", deadLetters = "${TOPIC}.dead")
    void misspelt(ConsumerRecord<String, Order> record) {
      insert("", record);
    }
  }
}
