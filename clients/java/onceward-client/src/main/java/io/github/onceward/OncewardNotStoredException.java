package io.github.onceward;

import com.onceward.v1.CompleteRequest;

/**
 * The effect has run, but storing its result failed or was not confirmed. If the effect failed
 * permanently, its own exception is the cause.
 */
public final class OncewardNotStoredException extends OncewardException {
  private static final long serialVersionUID = 1;

  private final Outcome outcome;
  private final transient Object result;

  /** The Complete that got no response, kept to be sent again; null if it got one. */
  transient CompleteRequest unconfirmed;

  OncewardNotStoredException(Outcome outcome, Object result, String reason, Throwable cause) {
    this(outcome.explanation(cause), outcome, result, reason, cause);
  }

  private OncewardNotStoredException(
      String explanation, Outcome outcome, Object result, String reason, Throwable cause) {
    super(
        "the effect has run, but its result was not stored: "
            + explanation
            + (reason == null ? "" : ": " + reason),
        cause);
    this.outcome = outcome;
    this.result = result;
  }

  static OncewardNotStoredException unencodable(Object result, Throwable cause) {
    String fix = "it cannot be encoded, so return plain data such as an id, not an SDK's object";
    return new OncewardNotStoredException(fix, Outcome.REFUSED, result, reasonOf(cause), cause);
  }

  /** Why the result was not stored. */
  public Outcome outcome() {
    return outcome;
  }

  /** The effect's return value, or null if the effect failed. */
  public Object result() {
    return result;
  }
}
