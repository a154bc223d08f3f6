package io.github.onceward;

/** Why an effect did not run, or why its result is not the one that later callers see. */
public enum Outcome {
  /** Another attempt of the same key runs. */
  IN_PROGRESS("another attempt is running"),
  /** The last attempt threw a {@link RetryableException} and asked for a pause. */
  BACKING_OFF("the last attempt failed and its backoff has not ended"),
  /** The key was used for another request. */
  MISMATCH("the key was already used for a different request"),
  /**
   * The effect may have happened, and an operator has to find out: see {@code onceward resolve}.
   */
  UNRESOLVED("the outcome of an earlier attempt is unknown; check it and run `onceward resolve`"),
  /** It has failed for good before. */
  FAILED("an earlier attempt failed permanently"),
  /** It has happened, and its result was not kept, or does not fit the type asked for. */
  RESULT_GONE("it has already run, but its result cannot be replayed"),
  /** The stream is past this place. */
  STALE("its stream is past this sequence number"),
  /** An earlier place of the stream has to come first. */
  GAP("an earlier sequence number of its stream must run first"),
  /** The place, or the version, belongs to another key. */
  CONFLICT("its sequence number belongs to another key"),
  /** The call itself is wrong; the exception says what to mend. */
  REFUSED("the call is invalid"),
  /** The sidecar did not respond in time or rejected the credentials, or the caller has left. */
  NO_ANSWER("the sidecar is unavailable"),
  /** This version of the client does not know the outcome. */
  UNKNOWN("the sidecar returned an unknown outcome; upgrade the client"),
  /**
   * Another attempt took over, so that the effect may have happened twice. Said of results only.
   */
  FENCED("another attempt took over, so the effect may have run twice"),
  /** The record is gone. Said of results only. */
  NOT_FOUND("its record no longer exists"),
  /** Another result had been stored before. Said of results only. */
  DIFFERS("a different result was already stored");

  final String explanation;

  Outcome(String explanation) {
    this.explanation = explanation;
  }

  /** A rejection has no constant of its own: that would break the switches of released programs. */
  String explanation(Throwable cause) {
    return this == NO_ANSWER && cause != null && Statuses.isRejection(cause)
        ? "access was denied"
        : explanation;
  }
}
