package io.github.onceward;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.sql.DataSource;

/**
 * Runs several effects in one transaction, without the sidecar. It writes the rows that {@link
 * Attempt#inTx} would write. Any error or conflict fails the whole batch, and the caller then runs
 * each effect in its own attempt. This is for broker adapters.
 */
public final class TxBatch {
  /** What {@code inTx} stores for an effect that returns nothing. */
  private static final String DONE = "null";

  /**
   * The rows' result until all effects have run. Others see it only if an effect commits early, for
   * example by executing COMMIT. Every client then reports a failure, instead of skipping an effect
   * that never ran.
   */
  private static final String UNFINISHED =
      "failed: the handler committed its batch early, so check whether this effect was applied";

  private static final Set<String> ENDING_METHODS = Set.of("commit", "rollback", "close");

  /**
   * One effect. {@code digest} is null without a fingerprint. {@code releasedId} is the row id that
   * version 0.1.0 used for the message, or null if it is the same.
   */
  private record Entry(String id, String digest, String releasedId, TxWork<?> work) {}

  /** Some rows already exist, so the next transaction reads before it inserts. */
  private static final class ExistingRowsException extends SQLException {
    private static final long serialVersionUID = 1;

    ExistingRowsException() {
      super("another transaction has written a row of the batch");
    }
  }

  private final Map<String, Entry> entries = new LinkedHashMap<>();
  private long nanosPerEffect;

  /** An empty batch. */
  public TxBatch() {}

  /**
   * Adds an effect. Returns false if it cannot join the batch: its call is invalid, is ordered, or
   * reuses a key of the batch with another fingerprint.
   *
   * @param released the call that version 0.1.0 made for the same message; null if it is the same
   */
  public boolean add(Handling handling, Handling released, TxWork<?> work) {
    Settings call = handling.settings;
    if (call.faults() != null || call.begin.hasOrdering()) {
      return false;
    }
    String id = idOf(call);
    String digest = RowFingerprint.digestOf(id, call.begin.getFingerprint());
    Entry entry = new Entry(id, digest, released == null ? null : idOf(released.settings), work);
    Entry first = entries.putIfAbsent(id, entry);
    return first == null || entry.releasedId == null && Objects.equals(first.digest, digest);
  }

  private static String idOf(Settings call) {
    return Attempt.downstreamKeyOf(call.address.build());
  }

  /** The mean duration of the effects that have run; zero if all were duplicates. */
  public long nanosPerEffect() {
    return nanosPerEffect;
  }

  /** Runs the effects that have no row yet, and commits. After an exception, retry each alone. */
  public void run(DataSource database) throws Exception {
    try {
      Jdbc.inTransaction(database, tx -> apply(tx, entries.values()));
    } catch (ExistingRowsException e) {
      Jdbc.inTransaction(database, tx -> apply(tx, withoutDuplicates(tx)));
    }
  }

  private Void apply(Connection tx, Collection<Entry> batch) throws Exception {
    if (batch.isEmpty()) {
      return null;
    }
    insert(tx, batch);
    Connection guarded = withoutEnding(tx);
    long start = System.nanoTime();
    for (Entry entry : batch) {
      entry.work.run(guarded);
    }
    nanosPerEffect = (System.nanoTime() - start) / batch.size();
    // If an effect caught an SQL error, PostgreSQL fails this UPDATE. A COMMIT would roll back
    // silently.
    List<String> values = new ArrayList<>(List.of(DONE, UNFINISHED));
    batch.forEach(entry -> values.add(entry.id));
    String save = "UPDATE onceward_effects SET result = ? WHERE result = ? AND id IN (%s)";
    if (update(tx, save.formatted(repeat("?", batch.size())), values) != batch.size()) {
      throw new SQLException("the handler has rolled back the transaction");
    }
    return null;
  }

  /** Waits for any open transaction that has inserted one of the rows. */
  private static void insert(Connection tx, Collection<Entry> batch) throws SQLException {
    // Sorted, so that two batches with the same keys do not deadlock.
    Map<String, String> rows = new TreeMap<>();
    List<String> releasedIds = new ArrayList<>();
    for (Entry entry : batch) {
      rows.put(entry.id, UNFINISHED);
      if (entry.releasedId != null) {
        releasedIds.add(entry.releasedId);
      }
    }
    for (String id : releasedIds) {
      if (rows.put(id, DONE) != null) {
        throw new SQLException("two records had the same key in version 0.1.0");
      }
    }
    List<String> values = new ArrayList<>();
    rows.forEach((id, result) -> Collections.addAll(values, id, result));
    for (Entry entry : batch) {
      if (entry.digest != null) {
        Collections.addAll(values, RowFingerprint.idOf(entry.id), entry.digest);
      }
    }
    int count = values.size() / 2;
    String into = " INTO onceward_effects (id, result) VALUES " + repeat("(?, ?)", count);
    String statement =
        EffectRow.isMysql(tx)
            ? "INSERT IGNORE" + into
            : "INSERT" + into + " ON CONFLICT DO NOTHING";
    if (update(tx, statement, values) != count) {
      throw new ExistingRowsException();
    }
    if (!releasedIds.isEmpty()) {
      // These rows were inserted only to detect the rows that version 0.1.0 stored.
      update(tx, "DELETE" + fromRows(releasedIds), releasedIds);
    }
  }

  /** The entries without a row. Throws unless the others are successes of the same request. */
  private List<Entry> withoutDuplicates(Connection tx) throws SQLException {
    List<String> ids =
        entries.keySet().stream().flatMap(id -> Stream.of(id, RowFingerprint.idOf(id))).toList();
    Map<String, String> stored = read(tx, ids);
    List<Entry> missing = new ArrayList<>();
    for (Entry entry : entries.values()) {
      if (!stored.containsKey(entry.id)) {
        missing.add(entry);
      } else if (!DONE.equals(stored.get(entry.id))
          || entry.digest != null
              && !entry.digest.equals(stored.get(RowFingerprint.idOf(entry.id)))) {
        throw new SQLException("a key has failed before, or its fingerprint must be compared");
      }
    }
    return missing;
  }

  private static Map<String, String> read(Connection tx, List<String> ids) throws SQLException {
    Map<String, String> results = new HashMap<>();
    try (PreparedStatement select = tx.prepareStatement("SELECT id, result" + fromRows(ids));
        ResultSet rows = bind(select, ids).executeQuery()) {
      while (rows.next()) {
        results.put(rows.getString(1), rows.getString(2));
      }
    }
    return results;
  }

  private static int update(Connection tx, String statement, List<String> values)
      throws SQLException {
    try (PreparedStatement update = tx.prepareStatement(statement)) {
      return bind(update, values).executeUpdate();
    }
  }

  private static PreparedStatement bind(PreparedStatement statement, List<String> values)
      throws SQLException {
    for (int index = 0; index < values.size(); index++) {
      statement.setString(index + 1, values.get(index));
    }
    return statement;
  }

  private static String fromRows(List<String> ids) {
    return " FROM onceward_effects WHERE id IN (" + repeat("?", ids.size()) + ")";
  }

  private static String repeat(String parameters, int count) {
    return String.join(", ", Collections.nCopies(count, parameters));
  }

  /**
   * Wraps the connection so that an effect cannot end the transaction. A commit would include the
   * rows of the effects that have not run yet.
   */
  private static Connection withoutEnding(Connection tx) {
    return (Connection)
        Proxy.newProxyInstance(
            TxBatch.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              String name = method.getName();
              if (arguments == null
                  ? ENDING_METHODS.contains(name)
                  : name.equals("setAutoCommit") && arguments[0].equals(true)) {
                throw new SQLException("do not call " + name + " on the connection of runInTx");
              }
              try {
                return method.invoke(tx, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }
}
