package io.github.onceward;

/** What an effect says of its own end. */
abstract sealed class EndingException extends OncewardException implements Cloneable
    permits RetryableException, FatalException {
  private static final long serialVersionUID = 1;

  /**
   * Set once a call has thrown it to its caller. From then on it says nothing about the effect
   * around that call.
   */
  private transient volatile boolean told;

  /** The attempt whose rollback it reports, or null if the application created it. */
  transient Parts rolledBack;

  /** The attempt in whose context it was created. Null outside any attempt, or for a constant. */
  final transient Parts origin;

  EndingException(String message, Throwable cause) {
    super(message, cause);
    Attempt current = Attempt.current();
    origin = current == null || isInitializingClass() ? null : current.parts;
  }

  /** A class may be initialized inside any effect. */
  private static boolean isInitializingClass() {
    return StackWalker.getInstance()
        .walk(frames ->
            frames
                .takeWhile(frame -> !frame.getClassName().equals(Execution.class.getName()))
                .anyMatch(frame -> frame.getMethodName().equals("<clinit>")));
  }

  /**
   * The same for the caller. The effect's own may be thrown again, as by a future that several
   * effects wait for.
   */
  final EndingException toldCopy() {
    EndingException copy = copy();
    copy.told = true;
    return copy;
  }

  final EndingException copy() {
    try {
      return (EndingException) clone();
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException("cannot copy the exception", e);
    }
  }

  /**
   * What the effect that threw this says of itself; null where it says nothing, so that nobody
   * knows.
   */
  static EndingException of(Throwable thrown) {
    return thrown instanceof EndingException ending && !ending.told ? ending : null;
  }
}
