package io.github.onceward.servlet;

import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;

/** A request that the servlet does not get, and what its caller is told. */
final class Refusal extends Exception {
  private static final long serialVersionUID = 1;
  private static final Map<Integer, String> TITLES =
      Map.of(
          400,
          "Bad Request",
          408,
          "Request Timeout",
          409,
          "Conflict",
          413,
          "Request Entity Too Large",
          422,
          "Unprocessable Entity",
          500,
          "Internal Server Error",
          503,
          "Service Unavailable");
  private static final Duration SOON = Duration.ofSeconds(1);

  private final int status;
  private final Duration retryAfter;

  Refusal(int status, String detail) {
    this(status, detail, Duration.ZERO);
  }

  private Refusal(int status, String detail, Duration retryAfter) {
    super(detail, null, false, false);
    this.status = status;
    this.retryAfter = retryAfter;
  }

  /** Says why there is no answer. */
  static Refusal of(OncewardNotRunException notRun) {
    Duration retry = notRun.retryAfter();
    return switch (notRun.outcome()) {
      case IN_PROGRESS, BACKING_OFF ->
          new Refusal(
              409, "The first request with this key is still in progress.", atLeastSoon(retry));
      case UNRESOLVED -> unknown();
      case FAILED ->
          new Refusal(
              409,
              "The first request with this key failed permanently. Use a new key to try again.");
      case RESULT_GONE -> gone();
      case MISMATCH -> mismatch();
      case REFUSED ->
          new Refusal(500, "The idempotency check failed because the service is misconfigured.");
      case NO_ANSWER -> unavailable(retry);
      default ->
          new Refusal(
              409, "The first request with this key has no response that can be replayed.", retry);
    };
  }

  /** The handler may have done other work before that call, so this never says "not executed". */
  static Refusal ofInnerCall(OncewardNotRunException notRun) {
    if (notRun.leavesOuterUnfinished()) {
      return unknown();
    }
    return notRun.outcome() == Outcome.NO_ANSWER
        ? new Refusal(
            503,
            "The idempotency check is unavailable. Retry with the same key.",
            atLeastSoon(notRun.retryAfter()))
        : of(notRun);
  }

  private static Refusal unknown() {
    return new Refusal(
        409,
        "The outcome of the first request with this key is unknown. Contact the service's operator.");
  }

  static Refusal mismatch() {
    return new Refusal(422, "This Idempotency-Key was already used for a different request.");
  }

  static Refusal unavailable(Duration retry) {
    return new Refusal(503, "The request was not executed. Retry it.", atLeastSoon(retry));
  }

  static Refusal overloaded() {
    return new Refusal(503, "Too many request bodies are in memory. Retry the request.", SOON);
  }

  static Refusal gone() {
    return new Refusal(409, "The request was already executed, but its response was not stored.");
  }

  private static Duration atLeastSoon(Duration retry) {
    return retry.compareTo(SOON) < 0 ? SOON : retry;
  }

  /** Answers as RFC 9457 has it. No text here needs to be escaped in JSON. */
  void send(HttpServletResponse response) throws IOException {
    if (response.isCommitted()) {
      return; // Tomcat responds to a failed read itself.
    }
    String problem = "{\"title\":\"%s\",\"status\":%d,\"detail\":\"%s\"}";
    byte[] body =
        problem
            .formatted(TITLES.get(status), status, getMessage())
            .getBytes(StandardCharsets.UTF_8);
    response.setStatus(status);
    response.setContentType("application/problem+json");
    if (!retryAfter.isZero()) {
      response.setHeader("Retry-After", String.valueOf(retryAfter.plusMillis(999).toSeconds()));
    }
    response.setContentLength(body.length);
    response.getOutputStream().write(body);
  }
}
