package io.github.onceward;

/** The base class of the client's exceptions. An effect's own exceptions are rethrown as is. */
public class OncewardException extends RuntimeException {
  private static final long serialVersionUID = 1;

  OncewardException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Returns the exception's message, or its class name if it has none. */
  static String reasonOf(Throwable cause) {
    String message = cause.getMessage();
    return message == null ? cause.getClass().getSimpleName() : message;
  }
}
