package io.github.onceward;

import java.util.Arrays;

/** A suppressed exception may be the failure of other work, whose outcome is unknown. */
final class Suppressed {
  /** Suppressed exceptions can form a cycle. */
  private static final int DEPTH_MAX = 4;

  /** A detail that the client adds to an exception. It does not change the outcome. */
  private static final class Note extends OncewardException {
    private static final long serialVersionUID = 1;

    Note(String message, Throwable cause) {
      super(message, cause);
    }
  }

  private Suppressed() {}

  static void addNote(Throwable thrown, String message, Throwable cause) {
    thrown.addSuppressed(new Note(message, cause));
  }

  /** The transaction can no longer commit, so the exception still describes it. */
  static void addFailedRollback(Throwable thrown, Throwable failure) {
    addNote(thrown, "the rollback failed", failure);
  }

  /** Whether the mark suppresses a failure other than a mark of the same kind. */
  static boolean contradicts(EndingException mark) {
    Class<?> kind =
        mark instanceof FatalException ? FatalException.class : RetryableException.class;
    return hasOther(mark, kind, DEPTH_MAX);
  }

  private static boolean hasOther(Throwable mark, Class<?> kind, int depth) {
    return Arrays.stream(mark.getSuppressed())
        .filter(each -> !isDetail(each))
        .anyMatch(each -> !kind.isInstance(each) || depth > 0 && hasOther(each, kind, depth - 1));
  }

  /** Reactor attaches stack traces as suppressed exceptions. */
  private static boolean isDetail(Throwable suppressed) {
    return suppressed instanceof Note
        || suppressed instanceof OncewardNotStoredException
            && suppressed.getCause() instanceof RetryableException
        || suppressed.getClass().getName().startsWith("reactor.core.publisher.FluxOnAssembly$")
        || "#block terminated with an error".equals(suppressed.getMessage());
  }
}
