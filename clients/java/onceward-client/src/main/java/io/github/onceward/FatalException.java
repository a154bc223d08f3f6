package io.github.onceward;

/**
 * Thrown by an effect that has failed permanently, such as a declined payment. The failure is
 * stored and replayed, and the effect does not run again.
 */
public non-sealed class FatalException extends EndingException {
  private static final long serialVersionUID = 1;

  public FatalException(String message) {
    this(message, null);
  }

  public FatalException(Throwable cause) {
    this(OncewardException.reasonOf(cause), cause);
  }

  public FatalException(String message, Throwable cause) {
    super(message, cause);
  }
}
