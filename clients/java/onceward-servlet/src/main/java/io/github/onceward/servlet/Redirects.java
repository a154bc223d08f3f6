package io.github.onceward.servlet;

import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.Result;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;

/** A client follows a 307 or 308 with the same key, so each hop has a record of its own. */
final class Redirects {
  private static final int HOPS_MAX = 5;

  private Redirects() {}

  static String keyOf(String key, int hop) {
    return hop == 0 ? key : key.replaceFirst(":", "." + hop + ":");
  }

  /** After a mismatch at a hop: the next hop that was redirected to this target. */
  static int nextHop(String target, int mismatched, Function<Integer, Optional<Result>> storedAt)
      throws Refusal {
    for (int hop = mismatched; hop < HOPS_MAX; hop++) {
      Optional<String> location;
      try {
        location = storedAt.apply(hop).map(StoredAnswer::redirectOf);
      } catch (OncewardNotRunException e) {
        throw e.outcome() == Outcome.RESULT_GONE
            ? Refusal.mismatch()
            : Refusal.unavailable(e.retryAfter());
      }
      if (leadsTo(location.orElseThrow(Refusal::mismatch), target)) {
        return hop + 1;
      }
    }
    throw Refusal.mismatch();
  }

  private static boolean leadsTo(String location, String target) {
    try {
      URI request = new URI("http://host" + target);
      // URI.resolve would drop the last path segment for a reference that is only a query.
      String reference = location.startsWith("?") ? request.getRawPath() + location : location;
      URI resolved = request.resolve(new URI(reference).toASCIIString());
      String path = "".equals(resolved.getRawPath()) ? "/" : resolved.getRawPath();
      return request.getRawPath().equals(path)
          && Objects.equals(request.getRawQuery(), resolved.getRawQuery());
    } catch (URISyntaxException e) {
      return location.equals(target);
    }
  }
}
