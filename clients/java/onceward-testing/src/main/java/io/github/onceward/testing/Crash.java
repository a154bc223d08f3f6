package io.github.onceward.testing;

/** A crash that {@link InMemory#crashAfterEffect()} has planned. */
public final class Crash {
  /** Null matches any operation. */
  private final String operation;

  private volatile boolean happened;

  Crash(String operation) {
    this.operation = operation;
  }

  /** Assert this, or a test with a mistyped operation passes without any crash. */
  public boolean happened() {
    return happened;
  }

  boolean matches(String started) {
    return operation == null || operation.equals(started);
  }

  void markHappened() {
    happened = true;
  }
}
