package io.github.onceward;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** The row of one effect in one transaction: both are there or neither. */
final class EffectRow {
  private static final String READ = "SELECT result FROM onceward_effects WHERE id = ?";
  private static final String UPDATE = "UPDATE onceward_effects SET result = ? WHERE id = ?";
  private static final String ROW_HIDDEN =
      ". If the effect sets search_path or the role, set them first in your own transaction, and"
          + " call onceIn";

  /** PostgreSQL's SQLSTATEs for a missing table and a missing privilege. */
  private static final List<String> HIDDEN_TABLE = List.of("42P01", "42501");

  private static final String INTO = " INTO onceward_effects (id, result) VALUES ";

  private static final String STATUS = "SELECT txid_status(?)";
  private static final String IN_PROGRESS = "in progress";

  /** While these counters of MySQL are unchanged, the connection is in the same transaction. */
  private static final String COUNTERS =
      "SHOW SESSION STATUS WHERE Variable_name IN ('Com_begin', 'Com_commit', 'Com_rollback')";

  private static final Pattern URL_PARAMETERS = Pattern.compile("[?&](?!currentSchema=)[^&]*");

  /** The SQLSTATE for "active SQL transaction". */
  private static final String IN_TRANSACTION = "25001";

  private static final String IN_FAILED_TRANSACTION = "25P02";
  private static final String ABORTED =
      "an earlier SQL error aborted the transaction (let that error propagate, or use a savepoint)";

  /** Identifies a row across connections. */
  record Key(String server, String catalog, String id) {}

  final Connection tx;
  final Key key;
  private final String id;

  /** MySQL and MariaDB write some statements in their own way. */
  private final boolean isMysql;

  private final boolean isPostgres;

  /** The values of {@link #COUNTERS} in the row's transaction. Empty if they are not known. */
  private List<String> counters = List.of();

  private boolean isWatched;

  /** PostgreSQL's id of the transaction that inserted a watched row. */
  private long transactionId;

  EffectRow(Connection tx, String id) throws SQLException {
    if (tx.getAutoCommit()) {
      throw new SQLException(
          "the row must be written in the effect's transaction:"
              + " call setAutoCommit(false) on this connection first");
    }
    this.tx = tx;
    this.id = id;
    isMysql = isMysql(tx);
    isPostgres = isPostgres(tx);
    // Two pools of one database may differ in their URL parameters.
    String server =
        URL_PARAMETERS.matcher(String.valueOf(tx.getMetaData().getURL())).replaceAll("");
    key = new Key(server, tx.getCatalog(), id);
  }

  static boolean isMysql(Connection connection) throws SQLException {
    String database = connection.getMetaData().getDatabaseProductName();
    return database.equals("MySQL") || database.equals("MariaDB");
  }

  static boolean isPostgres(Connection connection) throws SQLException {
    return connection.getMetaData().getDatabaseProductName().equals("PostgreSQL");
  }

  /** Prepares {@link #isUncommitted}. Call it just before {@link #insert}. */
  void watch() {
    isWatched = true;
    if (isMysql) {
      counters = readCounters();
    }
  }

  private List<String> readCounters() {
    List<String> values = new ArrayList<>(3);
    try (Statement show = tx.createStatement();
        ResultSet rows = show.executeQuery(COUNTERS)) {
      while (rows.next()) {
        values.add(rows.getString(2));
      }
      return values;
    } catch (SQLException e) {
      return List.of(); // A proxy may not support the statement.
    }
  }

  /**
   * Whether the transaction that inserted the row is known to be open. Only PostgreSQL, MySQL and
   * MariaDB report that, and only while the connection is open.
   *
   * @throws SQLException if the transaction has ended without the row
   */
  boolean isUncommitted() throws SQLException {
    try {
      if (tx.isClosed()) {
        return false;
      }
      if (!isPostgres) {
        return !counters.isEmpty() && !tx.getAutoCommit() && counters.equals(readCounters());
      }
    } catch (SQLException e) {
      return false;
    }
    boolean wasInTransaction = isInTransaction();
    String status = readStatus(wasInTransaction);
    boolean hasBegun = !wasInTransaction && isInTransaction();
    try {
      if (IN_PROGRESS.equals(status)) {
        return true;
      }
      boolean isAborted = "aborted".equals(status);
      boolean mayBeApplications = wasInTransaction || !hasBegun && !tx.getAutoCommit();
      if (mayBeApplications ? isAborted || isMissingAtSavepoint() : isMissing(isAborted)) {
        throw new SQLException(
            "it returned a result, but its transaction was rolled back. PostgreSQL does that on"
                + " COMMIT after a caught SQL error: let the error propagate, or use onceIn");
      }
      return false;
    } finally {
      if (hasBegun) {
        tx.rollback(); // Ends the transaction that the query began.
      }
    }
  }

  /** Whether the driver reports a transaction, which may be later than the row's. */
  private boolean isInTransaction() {
    try {
      // JDBC forbids setReadOnly during a transaction. A pool may not pass that call on.
      Connection driver = tx.isWrapperFor(Connection.class) ? tx.unwrap(Connection.class) : tx;
      driver.setReadOnly(driver.isReadOnly());
      return false;
    } catch (SQLException e) {
      return IN_TRANSACTION.equals(e.getSQLState());
    }
  }

  /** If the query fails, any transaction on the connection is assumed to be the row's. */
  private String readStatus(boolean isInTransaction) {
    try (PreparedStatement select = tx.prepareStatement(STATUS)) {
      select.setLong(1, transactionId);
      try (ResultSet rows = select.executeQuery()) {
        return rows.next() ? rows.getString(1) : null;
      }
    } catch (SQLException e) {
      return isInTransaction || IN_FAILED_TRANSACTION.equals(e.getSQLState()) ? IN_PROGRESS : null;
    }
  }

  /** A committed transaction lacks the row if it was rolled back to an earlier savepoint. */
  private boolean isMissing(boolean fallback) {
    try {
      return !matches(READ);
    } catch (SQLException e) {
      return fallback; // The search path may have been local to the transaction.
    }
  }

  /** The savepoint keeps a failed query from aborting the application's transaction. */
  private boolean isMissingAtSavepoint() throws SQLException {
    try (Statement statement = tx.createStatement()) {
      statement.execute("SAVEPOINT onceward_check");
      boolean isMissing = isMissing(false);
      statement.execute("ROLLBACK TO onceward_check; RELEASE onceward_check");
      return isMissing;
    }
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
   * False if the row already exists. Waits for a transaction that has inserted it and is still
   * open.
   *
   * @param digest what to store in the {@link RowFingerprint} of a new row; null for none
   */
  boolean insert(String digest) throws SQLException {
    try {
      if (isPostgres) {
        return insertReturning(digest);
      }
      boolean isNew = insertCounting(id, null);
      if (isNew && digest != null && !insertCounting(RowFingerprint.idOf(id), digest)) {
        setDigest(digest);
      }
      return isNew;
    } catch (SQLException e) {
      String problem = "cannot insert into onceward_effects (create it with Onceward.SCHEMA)";
      throw explained(problem, e, "");
    }
  }

  private static SQLException explained(String problem, SQLException e, String advice) {
    String reason = IN_FAILED_TRANSACTION.equals(e.getSQLState()) ? ABORTED : problem;
    String message = reason + ": " + e.getMessage() + advice;
    return new SQLException(message, e.getSQLState(), e.getErrorCode(), e);
  }

  /** Inserts both rows in one round trip. */
  private boolean insertReturning(String digest) throws SQLException {
    String columns = isWatched ? "id, txid_current()" : "id, 0";
    String values = digest == null ? "(?, NULL)" : "(?, NULL), (?, ?)";
    String statement = "INSERT" + INTO + values + " ON CONFLICT DO NOTHING RETURNING " + columns;
    List<String> inserted = new ArrayList<>(2);
    try (PreparedStatement insert = tx.prepareStatement(statement)) {
      insert.setString(1, id);
      if (digest != null) {
        insert.setString(2, RowFingerprint.idOf(id));
        insert.setString(3, digest);
      }
      try (ResultSet rows = insert.executeQuery()) {
        while (rows.next()) {
          inserted.add(rows.getString(1));
          transactionId = rows.getLong(2);
        }
      }
    }
    boolean isNew = inserted.contains(id);
    if (digest != null && inserted.size() == 1) {
      // Either an operator has deleted the effect's row alone, or that row has no known request.
      setDigest(isNew ? digest : null);
    }
    return isNew;
  }

  private boolean insertCounting(String rowId, String result) throws SQLException {
    String statement =
        isMysql
            ? "INSERT IGNORE" + INTO + "(?, ?)"
            : "INSERT" + INTO + "(?, ?) ON CONFLICT DO NOTHING";
    try (PreparedStatement insert = tx.prepareStatement(statement)) {
      insert.setString(1, rowId);
      insert.setString(2, result);
      int count = insert.executeUpdate();
      if (count != 0 && count != 1) {
        throw new SQLException("the driver reported a row count of " + count + " for one row");
      }
      return count == 1;
    }
  }

  private void setDigest(String digest) throws SQLException {
    try (PreparedStatement update = tx.prepareStatement(UPDATE)) {
      update.setString(1, digest);
      update.setString(2, RowFingerprint.idOf(id));
      update.executeUpdate();
    }
  }

  /** Null if the row was written without a fingerprint, or by version 0.1.0. */
  String readDigest() throws SQLException {
    return read(RowFingerprint.idOf(id));
  }

  void save(String result) throws SQLException {
    int count;
    try (PreparedStatement update = tx.prepareStatement(UPDATE + " AND result IS NULL")) {
      update.setString(1, result);
      update.setString(2, id);
      count = update.executeUpdate();
    } catch (SQLException e) {
      boolean isHidden = e.getSQLState() != null && HIDDEN_TABLE.contains(e.getSQLState());
      throw explained("cannot save the result in onceward_effects", e, isHidden ? ROW_HIDDEN : "");
    }
    if (count != 1) {
      throw new SQLException(
          "the effect's row is missing from its transaction: do not roll back inside the effect"
              + ROW_HIDDEN);
    }
  }

  /** Null where the row has no result. */
  String read() throws SQLException {
    return read(id);
  }

  private String read(String rowId) throws SQLException {
    // The row may be younger than what a transaction of MySQL sees of the table.
    try (PreparedStatement select =
        tx.prepareStatement(isMysql ? READ + " LOCK IN SHARE MODE" : READ)) {
      select.setString(1, rowId);
      try (ResultSet rows = select.executeQuery()) {
        return rows.next() ? rows.getString(1) : null;
      }
    }
  }
}
