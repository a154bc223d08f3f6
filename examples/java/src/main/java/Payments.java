import com.google.gson.Gson;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.Executors;
import org.postgresql.ds.PGSimpleDataSource;

/** Charges an account once per payment id, despite retries and crashes. */
public class Payments {
  record Receipt(String payment, long balance) {}

  public static void main(String[] arguments) throws Exception {
    var database = new PGSimpleDataSource();
    database.setURL(System.getenv("DATABASE_URL"));
    try (var connection = database.getConnection(); var statement = connection.createStatement()) {
      statement.execute(Onceward.SCHEMA);
    }
    var onceward = Onceward.builder().build();
    int port = Integer.parseInt(System.getenv("PORT"));
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
    server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    server.createContext("/payments/", exchange -> {
      var payment = exchange.getRequestURI().getPath().split("/")[2];
      try {
        var receipt = onceward.once("charge", payment, Receipt.class).repeatable()
            .retryWindow(Duration.ZERO) // The effect row makes a late retry safe too.
            .run(attempt -> attempt.inTx(database, Receipt.class, tx -> charge(tx, payment)));
        answer(exchange, 200, new Gson().toJson(receipt));
      } catch (OncewardException e) {
        answer(exchange, 503, e.getMessage());
      }
    });
    server.start();
    System.out.println("listening on " + server.getAddress());
  }

  static Receipt charge(Connection tx, String payment) throws SQLException {
    var sql = "UPDATE accounts SET balance = balance - 100 WHERE id = 1 RETURNING balance";
    try (var statement = tx.createStatement(); var rows = statement.executeQuery(sql)) {
      rows.next();
      return new Receipt(payment, rows.getLong("balance"));
    }
  }

  static void answer(HttpExchange exchange, int status, String text) throws IOException {
    exchange.sendResponseHeaders(status, 0);
    try (var body = exchange.getResponseBody()) {
      body.write(text.getBytes("UTF-8"));
    }
  }
}
