package io.github.onceward;

import java.sql.Connection;

/**
 * An effect that runs once, inside a database transaction.
 *
 * @param <T> the result, which is stored in the same transaction
 * @param <X> the exception that it may throw
 */
@FunctionalInterface
public interface TxEffect<T, X extends Exception> {
  /** Runs the effect on the transaction's connection. Do not commit or roll back. */
  T run(Connection tx) throws X;
}
