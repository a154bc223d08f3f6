package io.github.onceward.servlet;

import io.github.onceward.Attempt;
import io.github.onceward.OncewardException;
import io.github.onceward.ReceivedResponses;
import java.util.HashSet;
import java.util.Set;

/**
 * Decides what a status says about the whole request. It may have been copied from a provider, so
 * it can hold a key, but never free one unless the route lists it in {@code retryOn}.
 */
record StatusRules(Set<Integer> ambiguousOn, Set<Integer> retryOn) {
  /** They invite a retry, so they cannot be stored. They do not prove that nothing has happened. */
  private static final Set<Integer> TEMPORARY = Set.of(401, 408, 425, 429);

  static Set<Integer> checked(String option, int... statuses) {
    Set<Integer> checked = new HashSet<>();
    for (int status : statuses) {
      if (status < 400 || status > 599) {
        throw new IllegalArgumentException(
            option + " must list statuses from 400 to 599, such as 409 and 429, but has " + status);
      }
      checked.add(status);
    }
    return checked;
  }

  /**
   * Whether the response can neither be stored nor free the key.
   *
   * @param error the exception behind the response, or null
   */
  boolean isDoubtful(int status, Throwable error, Attempt attempt) {
    if (status < 400) {
      return false;
    }
    // A copied status describes only the call that it came from. 402 is a declined payment.
    boolean isCopied = status < 500 && status != 402 && ReceivedResponses.isReportOf(error, status);
    boolean isForeign = Attempt.decidesOutcome(error) && !attempt.owns(error);
    if (isCopied || isForeign || ambiguousOn.contains(status)) {
      return true;
    }
    // The promise of retryOn does not cover a status that an inner call or a provider has caused.
    return retryOn.contains(status)
        ? error instanceof OncewardException || ReceivedResponses.hasStatus(error, status)
        : TEMPORARY.contains(status);
  }
}
