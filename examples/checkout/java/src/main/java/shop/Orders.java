package shop;

import java.time.OffsetDateTime;
import java.util.Optional;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Repository;
import org.springframework.transaction.annotation.Transactional;

/**
 * The shop's database. An order's row says what is left to do, and each write is safe to repeat.
 */
@Repository
class Orders {
  /**
   * The sweep must end before any record of the order can expire, or it could run an effect again.
   * The earliest to expire is a retryable record, after unfinished_retention, by default 30 days.
   */
  private static final int SWEEP_DAYS = 29;

  /** Stripe rejects a lower total. */
  private static final int MIN_CENTS = 50;

  record Purchase(String sku, int quantity, String paymentMethod) {}

  /** The status is pending, paid, declined or sold_out. A later version may add others. */
  record Order(
      String id,
      String customer,
      String sku,
      int quantity,
      String paymentMethod,
      long cents,
      String status,
      OffsetDateTime createdAt) {
    Purchase purchase() {
      return new Purchase(sku, quantity, paymentMethod);
    }
  }

  private final JdbcClient database;

  Orders(JdbcClient database) {
    this.database = database;
  }

  /** Saves the order and takes its stock. Returns it only if it is new and in stock. */
  @Transactional
  Optional<Order> reserve(String customer, String key, Purchase purchase) {
    String insert =
        """
        INSERT INTO orders (customer, request_key, sku, quantity, payment_method, cents)
        SELECT :customer, :key, sku, :quantity, :method, cents * :quantity
        FROM products WHERE sku = :sku AND cents * :quantity >= :minCents
        ON CONFLICT (customer, request_key) DO NOTHING RETURNING *
        """;
    Optional<Order> order =
        database
            .sql(insert)
            .param("customer", customer)
            .param("key", key)
            .param("sku", purchase.sku())
            .param("quantity", purchase.quantity())
            .param("method", purchase.paymentMethod())
            .param("minCents", MIN_CENTS)
            .query(Order.class)
            .optional();
    String take =
        "UPDATE products SET stock = stock - :quantity WHERE sku = :sku AND stock >= :quantity";
    if (order.isEmpty() || database.sql(take).paramSource(purchase).update() == 1) {
      return order;
    }
    String sql = "UPDATE orders SET status = 'sold_out', due_at = NULL WHERE id = ?";
    database.sql(sql).param(order.get().id()).update();
    return Optional.empty();
  }

  Optional<Order> find(String customer, String key) {
    String sql = "SELECT * FROM orders WHERE customer = ? AND request_key = ?";
    return database.sql(sql).params(customer, key).query(Order.class).optional();
  }

  /** Marks the order as paid, and makes it due now, so that the sweep sends its receipt. */
  void confirm(Order order, String payment) {
    String sql =
        """
        UPDATE orders SET status = 'paid', payment_intent = nullif(?, ''), due_at = now()
        WHERE id = ? AND status = 'pending'
        """;
    database.sql(sql).params(payment, order.id()).update();
  }

  /** Marks the order as declined, and returns its stock. */
  void decline(Order order) {
    String sql =
        """
        WITH declined AS (
          UPDATE orders SET status = 'declined', due_at = NULL
          WHERE id = ? AND status = 'pending' RETURNING *)
        UPDATE products SET stock = stock + quantity FROM declined WHERE products.sku = declined.sku
        """;
    database.sql(sql).param(order.id()).update();
  }

  /** Removes the order from the sweep. */
  void finish(Order order) {
    database.sql("UPDATE orders SET due_at = NULL WHERE id = ?").param(order.id()).update();
  }

  /** Returns a due order, and postpones it by its age, up to an hour. */
  Optional<Order> takeDue() {
    String sql =
        """
        UPDATE orders
        SET due_at = now() + least(now() - created_at + interval '1 second', interval '1 hour')
        WHERE id = (SELECT id FROM orders
                    WHERE due_at <= now() AND created_at > now() - make_interval(days => ?)
                    ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
        RETURNING *
        """;
    return database.sql(sql).param(SWEEP_DAYS).query(Order.class).optional();
  }
}
