package io.github.onceward.servlet;

/**
 * What happens when a request ends with an exception or a status of 500 or above. Its outcome is
 * then unknown. That is also the case after a 401, 408, 425 or 429, and after a 4xx that was copied
 * from a provider's exception. {@link #STORE} does not apply to those.
 */
public enum Ambiguous {
  /** Blocks the key until an operator resolves it. The default, and safe for payments. */
  HOLD,
  /** Stores the response and replays it to retries. */
  STORE,
  /** Lets a retry run the handler again. */
  RETRY
}
