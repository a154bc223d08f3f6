package io.github.onceward.test;

import io.github.onceward.Onceward;
import io.github.onceward.TxWork;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Books each payment in its arguments with "Publishing an event" of docs/workflows.md. */
record Publishing(Onceward onceward, DataSource dataSource) {
  void book(String id, long cents) {
    String event =
        "INSERT INTO onceward_outbox (topic, body)"
            + " VALUES ('payments', json_build_object('id', ?, 'cents', ?))";
    TxWork<SQLException> write =
        tx -> {
          try (var insert = tx.prepareStatement("INSERT INTO payments (id, cents) VALUES (?, ?)");
              var publish = tx.prepareStatement(event)) {
            insert.setString(1, id);
            insert.setLong(2, cents);
            insert.executeUpdate();
            publish.setString(1, id);
            publish.setLong(2, cents);
            publish.executeUpdate();
          }
        };
    onceward
        .once("book", id, Void.class)
        .fingerprint(cents)
        .repeatable()
        .run(attempt -> {
          attempt.inTx(dataSource, write);
          return null;
        });
  }

  public static void main(String[] ids) {
    var dataSource = new PGSimpleDataSource();
    dataSource.setUrl(System.getenv("JDBC_URL"));
    try (Onceward onceward = Onceward.builder().build()) {
      for (String id : ids) {
        try {
          new Publishing(onceward, dataSource).book(id, 100);
        } catch (RuntimeException error) {
          error.printStackTrace(System.out);
        }
      }
    }
  }
}
