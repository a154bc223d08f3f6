package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.onceward.v1.Ordering;
import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;

/** ordering.md shows the first three methods; test/clients/recipes.test.ts checks that it does. */
class OrderingRecipesTest extends ClientTestBase {
  private Onceward onceward = CLIENT;
  private DataSource dataSource;

  void mirror(OrderState event) throws SQLException {
    String sql =
        """
        INSERT INTO orders (id, status, version) VALUES (?, ?, ?)
        ON CONFLICT (id) DO UPDATE SET status = excluded.status, version = excluded.version
        WHERE orders.version < excluded.version
        """;
    onceward
        .once("mirror", event.id(), Integer.class)
        .newerOnly("mirror/" + event.order(), event.version())
        .fingerprint(event.status())
        .repeatable()
        .retryWindow(Duration.ZERO)
        .run(attempt -> {
          try (var connection = dataSource.getConnection();
              var save = connection.prepareStatement(sql)) {
            save.setString(1, event.order());
            save.setString(2, event.status());
            save.setLong(3, event.version());
            return save.executeUpdate();
          }
        });
  }

  long readVersion(Device device) {
    return onceward.sequences().get("configure/" + device.id()).getLast();
  }

  void configure(Device device, String key, String settings, long version) {
    var next =
        Ordering.newBuilder()
            .setMode(Ordering.Mode.STRICT_NEXT)
            .setSequence(version + 1)
            .setOnTerminalFailure(Ordering.TerminalFailure.SKIP)
            .build();
    onceward
        .once("configure", key, Void.class)
        .ordered("configure/" + device.id(), next)
        .fingerprint(settings)
        .retention(Duration.ofDays(90))
        .run(attempt -> {
          if (!device.write(settings)) {
            throw new FatalException("the device rejected the write");
          }
          return null;
        });
  }

  record OrderState(String id, String order, String status, long version) {}

  record Device(String id, List<String> writes) {
    boolean write(String settings) {
      if (settings.equals("slow")) {
        throw new IllegalStateException("timeout");
      }
      return !settings.equals("invalid") && writes.add(settings);
    }
  }

  private String sql(String text) throws SQLException {
    try (var connection = dataSource.getConnection();
        var statement = connection.createStatement()) {
      return statement.execute(text) && statement.getResultSet().next()
          ? statement.getResultSet().getString(1)
          : null;
    }
  }

  @Test
  void aCompleteStateKeepsTheNewestVersion() throws SQLException {
    String postgres = System.getenv("TEST_DATABASES").split(" ")[0];
    dataSource = Servers.open(postgres);
    sql("DROP SCHEMA IF EXISTS ordering CASCADE; CREATE SCHEMA ordering");
    dataSource = Servers.open(postgres + "&currentSchema=ordering");
    sql("CREATE TABLE orders (id TEXT PRIMARY KEY, status TEXT, version BIGINT NOT NULL)");
    mirror(new OrderState("a", id, "paid", 1));
    mirror(new OrderState("c", id, "shipped", 3));
    mirror(new OrderState("c", id, "shipped", 3));
    notRun(Outcome.STALE, () -> mirror(new OrderState("b", id, "packed", 2)));
    assertEquals("shipped", sql("SELECT status FROM orders"));
    // The target rejects a write that a newer one has overtaken.
    sql("UPDATE orders SET status = 'returned', version = 5");
    mirror(new OrderState("d", id, "delivered", 4));
    assertEquals("returned", sql("SELECT status FROM orders"));
  }

  @Test
  void aCompareAndSetRejectsAStaleWriter() {
    Device device = new Device(id, new ArrayList<>());
    long first = readVersion(device);
    configure(device, "a", "eco", first);
    configure(device, "a", "eco", readVersion(device));
    notRun(Outcome.STALE, () -> configure(device, "b", "turbo", first));
    configure(device, "b", "turbo", readVersion(device));
    long last = readVersion(device);
    assertThrows(FatalException.class, () -> configure(device, "d", "invalid", last));
    configure(device, "e", "quiet", readVersion(device));
    assertEquals(List.of("eco", "turbo", "quiet"), device.writes());
  }

  @Test
  void aCompareAndSetBlocksOtherWritersAfterAnUnknownOutcome() throws Exception {
    Device device = new Device(id, new ArrayList<>());
    try (var shortLease = Onceward.builder().leaseTime(Duration.ofMillis(200)).build()) {
      onceward = shortLease;
      await(() -> {
        var thrown = assertThrows(Exception.class, () -> configure(device, "a", "slow", 0));
        return thrown instanceof OncewardNotRunException e && e.outcome() == Outcome.UNRESOLVED;
      });
    }
    onceward = CLIENT;
    notRun(Outcome.CONFLICT, () -> configure(device, "b", "turbo", readVersion(device)));
    assertEquals(List.of(), device.writes());
  }
}
