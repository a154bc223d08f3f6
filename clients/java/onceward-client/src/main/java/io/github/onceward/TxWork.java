package io.github.onceward;

import java.sql.Connection;

/**
 * An effect without a result that runs once, inside a database transaction.
 *
 * @param <X> the exception that it may throw
 */
@FunctionalInterface
public interface TxWork<X extends Exception> {
  /** Runs the effect on the transaction's connection. Do not commit or roll back. */
  void run(Connection tx) throws X;
}
