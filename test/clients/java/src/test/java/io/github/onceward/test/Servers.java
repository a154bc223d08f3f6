package io.github.onceward.test;

import io.github.onceward.Onceward;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.logging.Logger;
import javax.sql.DataSource;

/** What the vitest file in test/clients/java has started for the tests. */
final class Servers {
  private static final long STARTED_AT = System.nanoTime();

  private Servers() {}

  /** A key that no other test has used, nor an earlier run beside the same sidecar. */
  static String keyOf(String name) {
    return name + " " + STARTED_AT;
  }

  /** PostgreSQL, MariaDB and SQLite, by their addresses for JDBC, with the table of the client. */
  static List<DataSource> databases() {
    return List.of(System.getenv("TEST_DATABASES").split(" ")).stream().map(Servers::open).toList();
  }

  static DataSource open(String url) {
    DataSource database = new Database(url);
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement()) {
      statement.execute(Onceward.SCHEMA);
      statement.execute("CREATE TABLE IF NOT EXISTS mails (id VARCHAR(200) PRIMARY KEY)");
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
    return database;
  }

  /** A database without a pool. */
  private record Database(String url) implements DataSource {
    @Override
    public Connection getConnection() throws SQLException {
      return DriverManager.getConnection(url);
    }

    @Override
    public Connection getConnection(String user, String password) throws SQLException {
      return DriverManager.getConnection(url, user, password);
    }

    @Override
    public PrintWriter getLogWriter() {
      return null;
    }

    @Override
    public void setLogWriter(PrintWriter out) {}

    @Override
    public void setLoginTimeout(int seconds) {}

    @Override
    public int getLoginTimeout() {
      return 0;
    }

    @Override
    public Logger getParentLogger() {
      return Logger.getGlobal();
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
      throw new SQLException("wraps nothing");
    }

    @Override
    public boolean isWrapperFor(Class<?> type) {
      return false;
    }

    @Override
    public String toString() {
      return url.split(":")[1];
    }
  }
}
