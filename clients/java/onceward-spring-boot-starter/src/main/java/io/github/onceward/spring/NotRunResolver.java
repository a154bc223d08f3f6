package io.github.onceward.spring;

import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.springframework.http.HttpStatus;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.ModelAndView;

/** Responds for an effect that did not run, unless the application has a handler of its own. */
final class NotRunResolver implements HandlerExceptionResolver {
  @Override
  public ModelAndView resolveException(
      HttpServletRequest request, HttpServletResponse response, Object handler, Exception error) {
    if (response.isCommitted()) {
      return null;
    }
    if (error instanceof MissingKeyException) {
      return send(response, 400, "Send an Idempotency-Key header.");
    }
    if (!(error instanceof OncewardNotRunException notRun) || notRun.outcome() == Outcome.REFUSED) {
      return null;
    }
    int status =
        switch (notRun.outcome()) {
          case MISMATCH -> 422;
          case NO_ANSWER -> 503;
          default -> 409;
        };
    if (status == 503 || !notRun.retryAfter().isZero()) {
      long seconds = Math.max(notRun.retryAfter().plusMillis(999).toSeconds(), 1);
      response.setHeader("Retry-After", String.valueOf(seconds));
    }
    // The exception's message may quote the error of another caller's attempt.
    return send(response, status, "The request was not executed: " + notRun.outcome() + ".");
  }

  private static ModelAndView send(HttpServletResponse response, int status, String detail) {
    String problem =
        "{\"title\":\"%s\",\"status\":%s,\"detail\":\"%s\"}"
            .formatted(HttpStatus.valueOf(status).getReasonPhrase(), status, detail);
    response.setStatus(status);
    response.setContentType("application/problem+json");
    try {
      response.getOutputStream().write(problem.getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      // The client has disconnected.
    }
    return new ModelAndView();
  }
}
