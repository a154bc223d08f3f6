package io.github.onceward.test.kafka;

import com.google.gson.Gson;
import io.github.onceward.FatalException;
import io.opentelemetry.api.trace.Span;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Deserializer;

/** The body of a test message. */
public record Order(String id, long version, String schema) {
  /**
   * Reads an order from JSON. If it has the URL of a schema, it fetches that as a registry's client
   * would.
   */
  public static final class Reader implements Deserializer<Order> {
    private static final Gson GSON = new Gson();

    @Override
    public Order deserialize(String topic, byte[] bytes) {
      if (bytes == null) {
        return null;
      }
      Order order = GSON.fromJson(new String(bytes, StandardCharsets.UTF_8), Order.class);
      if (order.schema != null) {
        try {
          URI.create(order.schema).toURL().openStream().close();
        } catch (IOException e) {
          throw new SerializationException("cannot fetch the schema", e);
        }
      }
      return order;
    }
  }

  /** The effect of every consumer. Triggers in the database make it fail or wait. */
  static void insert(Connection database, String prefix, ConsumerRecord<String, Order> record)
      throws SQLException {
    insert(
        database, prefix + (record.value() == null ? "null-" + record.key() : record.value().id()));
  }

  static void insert(Connection database, String id) throws SQLException {
    if (id.startsWith("fatal")) {
      throw new FatalException("no such customer");
    }
    if (id.equals("in-trace")) {
      System.out.println("trace " + Span.current().getSpanContext().getTraceId());
    }
    try (PreparedStatement insert =
        database.prepareStatement("INSERT INTO orders (id) VALUES (?)")) {
      insert.setString(1, id);
      insert.execute();
    } catch (SQLException e) {
      if (!id.startsWith("poison-caught")) {
        throw e;
      }
    }
    if (id.startsWith("committing")) {
      database.commit();
    }
  }
}
