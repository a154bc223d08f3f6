package io.github.onceward.servlet;

import io.github.onceward.Attempt;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The statuses of {@link IdempotencyKeyFilter.Builder#ambiguousOn}. */
final class AmbiguousStatuses {
  /** Null without the option. */
  private final Set<Integer> listed;

  private final Set<String> warnings = ConcurrentHashMap.newKeySet();

  AmbiguousStatuses(Set<Integer> listed) {
    this.listed = listed;
  }

  static Set<Integer> checked(int... statuses) {
    Set<Integer> checked = new HashSet<>();
    for (int status : statuses) {
      if (status < 400 || status > 599) {
        throw new IllegalArgumentException(
            "ambiguousOn must list statuses from 400 to 599, such as 409 and 429, but has "
                + status);
      }
      checked.add(status);
    }
    return checked;
  }

  boolean contains(int status) {
    return listed != null && listed.contains(status);
  }

  /** Warns if a status that lets a retry run came with an exception that may be a provider's. */
  void warnOfFreedKey(int status, Throwable error) {
    if (listed != null || error == null || Attempt.decidesOutcome(error) || isFrameworks(error)) {
      return;
    }
    String warning =
        ("the %d of a thrown %s lets a retry run the whole handler again. If a provider can cause"
                + " it, respond with 502 or list it in ambiguousOn, which is"
                + " onceward.filter.ambiguous-on in Spring Boot. Otherwise set an empty list")
            .formatted(status, error.getClass().getName());
    if (warnings.add(warning)) {
      System.getLogger("io.github.onceward").log(System.Logger.Level.WARNING, warning);
    }
  }

  /** The exceptions of Spring's HTTP clients are neither of these. */
  private static boolean isFrameworks(Throwable error) {
    return ServletCall.isA(error.getClass(), "org.springframework.web.ErrorResponse")
        || ServletCall.isA(
            error.getClass(), "org.springframework.security.core.AuthenticationException");
  }
}
