package io.github.onceward;

import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Distinguishes a database failure that a retry may not meet from an error in the request. */
final class DatabaseFailures {
  private static final int CAUSES_MAX = 20;

  /**
   * A lost connection, a replica, an aborted transaction, a conflict, a limit, a lock, a timeout.
   */
  private static final Pattern TEMPORARY_STATE =
      Pattern.compile("(08|40|53|57)...|25006|25P02|55P03|70100");

  /**
   * Invalid data, a constraint, or a trigger's error. MariaDB's driver may call these transient.
   */
  private static final Pattern REQUEST_STATE = Pattern.compile("(22|23|45|P0)...");

  private static final int MYSQL_LOCK_WAIT_TIMEOUT = 1205;

  /** Spring and JPA are optional, and report some failures without an SQL error. */
  private static final Set<String> TEMPORARY_CLASSES =
      Set.of(
          "org.springframework.dao.TransientDataAccessException",
          "org.springframework.transaction.TransactionTimedOutException",
          "jakarta.persistence.OptimisticLockException",
          "org.hibernate.StaleStateException");

  private DatabaseFailures() {}

  static boolean isTemporary(Throwable error) {
    boolean isTemporary = false;
    for (Throwable cause :
        Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX).toList()) {
      if (cause instanceof SQLException sql
          && REQUEST_STATE.matcher("" + sql.getSQLState()).matches()) {
        return false;
      }
      isTemporary |=
          cause instanceof SQLException sql ? isTemporarySql(sql) : hasTemporaryClass(cause);
    }
    return isTemporary;
  }

  private static boolean isTemporarySql(SQLException error) {
    return error instanceof SQLTransientException
        || error instanceof SQLRecoverableException
        || TEMPORARY_STATE.matcher("" + error.getSQLState()).matches()
        || error.getErrorCode() == MYSQL_LOCK_WAIT_TIMEOUT
        || String.valueOf(error.getMessage()).startsWith("[SQLITE_BUSY");
  }

  private static boolean hasTemporaryClass(Throwable error) {
    return Stream.<Class<?>>iterate(error.getClass(), Objects::nonNull, Class::getSuperclass)
        .anyMatch(type -> TEMPORARY_CLASSES.contains(type.getName()));
  }
}
