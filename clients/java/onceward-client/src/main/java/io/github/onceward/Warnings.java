package io.github.onceward;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Writes warnings to the platform logger {@code io.github.onceward}. */
final class Warnings {
  /** Bounds memory if operation names are generated. */
  private static final int REMEMBERED_MAX = 10_000;

  private static final System.Logger LOGGER = System.getLogger("io.github.onceward");
  private static final Set<List<String>> LOGGED = ConcurrentHashMap.newKeySet();

  private Warnings() {}

  /** Logs each kind of warning once per operation. */
  static void once(String operation, String kind, String message) {
    if (LOGGED.size() >= REMEMBERED_MAX) {
      LOGGED.clear();
    }
    if (LOGGED.add(List.of(operation, kind))) {
      log(operation, message);
    }
  }

  static void log(String operation, String message) {
    LOGGER.log(System.Logger.Level.WARNING, "operation " + operation + ": " + message);
  }
}
