package io.github.onceward;

/** Why an effect did not run, or why its result was not stored. */
public enum Outcome {
  /** Another attempt of the same key is running, or has failed and its lease has not expired. */
  IN_PROGRESS(
      "another attempt is running, or has failed and its lease has not expired,"
          + " or the stream is blocked"),
  /** The last attempt threw a {@link RetryableException}, and its backoff has not ended. */
  BACKING_OFF("the last attempt failed and its backoff has not ended"),
  /** The key was already used for a different request. */
  MISMATCH("the key was already used for a different request"),
  /**
   * The outcome of an earlier attempt is unknown. An operator must run {@code onceward resolve}.
   */
  UNRESOLVED("the outcome of an earlier attempt is unknown; check it and run `onceward resolve`"),
  /** An earlier attempt failed permanently. */
  FAILED("an earlier attempt failed permanently"),
  /**
   * The effect succeeded, but its result is no longer stored or does not fit the requested type.
   */
  RESULT_GONE("it has already run, but its result cannot be replayed"),
  /** The stream is past this sequence number. */
  STALE("its stream is past this sequence number"),
  /** An earlier sequence number of the stream must run first. */
  GAP("an earlier sequence number of its stream must run first"),
  /** The sequence number belongs to another key, or an EXACT version is not the stream's. */
  CONFLICT("it conflicts with its stream"),
  /** The call is invalid. The exception's message names the fix. */
  REFUSED("the call is invalid"),
  /**
   * The sidecar or its store is unavailable, the credentials were rejected, or the call was
   * cancelled. The exception's message says which.
   */
  NO_ANSWER("the sidecar is unavailable"),
  /** This version of the client does not know the outcome. */
  UNKNOWN("the sidecar returned an unknown outcome; upgrade the client"),
  /** Another attempt took over, so the effect may have run twice. Only for an unstored result. */
  FENCED("another attempt took over, so the effect may have run twice"),
  /** The record no longer exists. Only for an unstored result. */
  NOT_FOUND("its record no longer exists"),
  /** A different result was already stored. Only for an unstored result. */
  DIFFERS("a different result was already stored");

  final String explanation;

  Outcome(String explanation) {
    this.explanation = explanation;
  }

  /** A rejection has no constant of its own: that would break the switches of released programs. */
  String explanation(Throwable cause) {
    if (this != NO_ANSWER || cause == null) {
      return explanation;
    }
    if (Statuses.isStoreOutage(cause)) {
      return "the sidecar's store is unavailable";
    }
    if (Statuses.isKeyMissing(cause)) {
      return "the sidecar lacks an encryption key";
    }
    if (Version.isSidecarTooOld(cause)) {
      return "the sidecar is too old";
    }
    return Statuses.isRejection(cause) ? "access was denied" : explanation;
  }
}
