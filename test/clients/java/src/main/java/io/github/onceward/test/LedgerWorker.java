package io.github.onceward.test;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.github.onceward.Onceward;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.Executors;
import org.postgresql.ds.PGSimpleDataSource;

/** The Java worker of the system campaign: POST /payments/KEY inserts one row into the ledger. */
public final class LedgerWorker {
  record Receipt(int row) {}

  private LedgerWorker() {}

  public static void main(String[] arguments) throws IOException {
    var database = new PGSimpleDataSource();
    database.setURL(System.getenv("JDBC_URL"));
    var onceward = Onceward.builder().repeatable().build();
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.setExecutor(Executors.newCachedThreadPool());
    server.createContext(
        "/payments/",
        exchange -> {
          var key = exchange.getRequestURI().getPath().split("/")[2];
          try {
            var receipt =
                onceward
                    .once("charge", key, Receipt.class)
                    .run(attempt -> attempt.inTx(database, Receipt.class, tx -> insert(tx, key)));
            respond(exchange, 200, "{\"row\":" + receipt.row() + "}");
          } catch (Exception e) {
            respond(exchange, 503, e.toString());
          }
        });
    server.start();
    System.out.println("listening " + server.getAddress().getPort());
  }

  private static Receipt insert(Connection tx, String key) throws SQLException {
    try (var statement = tx.prepareStatement("INSERT INTO ledger (key) VALUES (?) RETURNING id")) {
      statement.setString(1, key);
      var rows = statement.executeQuery();
      rows.next();
      return new Receipt(rows.getInt(1));
    }
  }

  private static void respond(HttpExchange exchange, int status, String text) throws IOException {
    exchange.sendResponseHeaders(status, 0);
    try (var body = exchange.getResponseBody()) {
      body.write(text.getBytes(StandardCharsets.UTF_8));
    }
  }
}
