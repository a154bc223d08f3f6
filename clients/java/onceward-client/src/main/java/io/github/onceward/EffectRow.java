package io.github.onceward;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.regex.Pattern;

/** The row of one effect in one transaction: both are there or neither. */
final class EffectRow {
  private static final String READ = "SELECT result FROM onceward_effects WHERE id = ?";

  private static final Pattern URL_PARAMETERS = Pattern.compile("[?&](?!currentSchema=)[^&]*");

  /** The SQLSTATE for "active SQL transaction". */
  private static final String IN_TRANSACTION = "25001";

  /** Identifies a row across connections. */
  record Key(String server, String catalog, String id) {}

  final Connection tx;
  final Key key;
  private final String id;

  /** MySQL and MariaDB write some statements in their own way. */
  private final boolean isMysql;

  EffectRow(Connection tx, String id) throws SQLException {
    if (tx.getAutoCommit()) {
      throw new SQLException(
          "the row must be written in the effect's transaction:"
              + " call setAutoCommit(false) on this connection first");
    }
    this.tx = tx;
    this.id = id;
    String database = tx.getMetaData().getDatabaseProductName();
    isMysql = database.equals("MySQL") || database.equals("MariaDB");
    // Two pools of one database may differ in their URL parameters.
    String server =
        URL_PARAMETERS.matcher(String.valueOf(tx.getMetaData().getURL())).replaceAll("");
    key = new Key(server, tx.getCatalog(), id);
  }

  static boolean isPostgres(Connection connection) throws SQLException {
    return connection.getMetaData().getDatabaseProductName().equals("PostgreSQL");
  }

  /**
   * Whether the transaction that inserted the row is known to be open. Only PostgreSQL's driver
   * reports that, and only while the connection is open.
   *
   * @throws SQLException if the transaction has ended without the row
   */
  boolean isUncommitted() throws SQLException {
    try {
      if (tx.isClosed() || !isPostgres(tx)) {
        return false;
      }
      tx.setReadOnly(tx.isReadOnly()); // JDBC forbids this call during a transaction.
    } catch (SQLException e) {
      return IN_TRANSACTION.equals(e.getSQLState());
    }
    boolean isMissing;
    try {
      isMissing = !matches(READ);
    } catch (SQLException e) {
      isMissing = false; // The search path may have been local to the transaction.
    }
    if (!tx.getAutoCommit()) {
      tx.rollback(); // Ends the transaction that the query began.
    }
    if (isMissing) {
      throw new SQLException(
          "it returned a result, but its transaction was rolled back. PostgreSQL does that on"
              + " COMMIT after a caught SQL error: let the error propagate, or use onceIn");
    }
    return false;
  }

  /** After a rollback: whether the effect had committed the row. False if the query fails. */
  boolean existsWithoutResult() {
    try {
      return matches(READ + " AND result IS NULL");
    } catch (SQLException e) {
      return false;
    }
  }

  private boolean matches(String query) throws SQLException {
    try (PreparedStatement select = tx.prepareStatement(query)) {
      select.setString(1, id);
      try (ResultSet rows = select.executeQuery()) {
        return rows.next();
      }
    }
  }

  /**
   * False where the row was there before. Waits for a transaction that has written it and has not
   * ended.
   */
  boolean insert() throws SQLException {
    String insert = isMysql ? "INSERT IGNORE INTO" : "INSERT INTO";
    String otherwise = isMysql ? "" : " ON CONFLICT DO NOTHING";
    String statement = insert + " onceward_effects (id) VALUES (?)" + otherwise;
    try (PreparedStatement prepared = tx.prepareStatement(statement)) {
      prepared.setString(1, id);
      return prepared.executeUpdate() == 1;
    } catch (SQLException e) {
      throw new SQLException(
          "cannot insert into onceward_effects (create it with Onceward.SCHEMA): " + e.getMessage(),
          e.getSQLState(),
          e.getErrorCode(),
          e);
    }
  }

  void save(String result) throws SQLException {
    try (PreparedStatement update =
        tx.prepareStatement(
            "UPDATE onceward_effects SET result = ? WHERE id = ? AND result IS NULL")) {
      update.setString(1, result);
      update.setString(2, id);
      if (update.executeUpdate() != 1) {
        throw new SQLException(
            "the effect's row is missing from its transaction: do not roll back inside the effect");
      }
    }
  }

  /** Null where the row has no result. */
  String read() throws SQLException {
    // The row may be younger than what a transaction of MySQL sees of the table.
    try (PreparedStatement select =
        tx.prepareStatement(isMysql ? READ + " LOCK IN SHARE MODE" : READ)) {
      select.setString(1, id);
      try (ResultSet rows = select.executeQuery()) {
        return rows.next() ? rows.getString(1) : null;
      }
    }
  }
}
