package io.github.onceward.servlet;

/**
 * What happens when a request ends with an exception or a status of 500 or above. Its outcome is
 * then unknown.
 */
public enum Ambiguous {
  /** Blocks the key until an operator resolves it. The default, and safe for payments. */
  HOLD,
  /** Stores the response and replays it to retries. */
  STORE,
  /** Lets a retry run the handler again. */
  RETRY
}
