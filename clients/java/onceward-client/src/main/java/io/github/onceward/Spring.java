package io.github.onceward;

/** Detects Spring. The classes that depend on it are loaded only after these checks. */
final class Spring {
  static final boolean HAS_JDBC = has("org.springframework.jdbc.datasource.DataSourceUtils");
  private static final boolean HAS_TRANSACTIONS =
      has("org.springframework.transaction.support.TransactionSynchronizationManager");

  private Spring() {}

  static boolean isInTransaction() {
    return HAS_TRANSACTIONS && SpringTransaction.isActive();
  }

  private static boolean has(String className) {
    try {
      Class.forName(className, false, Spring.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }
}
