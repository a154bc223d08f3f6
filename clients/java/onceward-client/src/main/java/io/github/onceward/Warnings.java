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
    if (isNew(List.of(operation, kind))) {
      log(operation, message);
    }
  }

  /** Logs a warning once per process. */
  static void once(String message) {
    if (isNew(List.of(message))) {
      log(message);
    }
  }

  private static boolean isNew(List<String> warning) {
    if (LOGGED.size() >= REMEMBERED_MAX) {
      LOGGED.clear();
    }
    return LOGGED.add(warning);
  }

  static void log(String operation, String message) {
    log("operation " + operation + ": " + message);
  }

  static void log(String message) {
    LOGGER.log(System.Logger.Level.WARNING, message);
  }
}
