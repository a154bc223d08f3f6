package io.github.onceward.spring;

import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.ModelAndView;

/** Responds for an effect that did not run, unless the application has a handler of its own. */
final class NotRunResolver implements HandlerExceptionResolver {
  private static final String MISSING_KEY =
      "{\"title\":\"Bad Request\",\"status\":400,\"detail\":\"Send an Idempotency-Key header.\"}";

  @Override
  public ModelAndView resolveException(
      HttpServletRequest request, HttpServletResponse response, Object handler, Exception error) {
    if (response.isCommitted()) {
      return null;
    }
    try {
      if (error instanceof MissingKeyException) {
        response.setStatus(400);
        response.setContentType("application/problem+json");
        response.getOutputStream().write(MISSING_KEY.getBytes(StandardCharsets.UTF_8));
      } else if (error instanceof OncewardNotRunException notRun
          && notRun.outcome() != Outcome.REFUSED) {
        IdempotencyKeyFilter.sendProblem(notRun, response);
      } else {
        return null;
      }
    } catch (IOException e) {
      // The client has disconnected.
    }
    return new ModelAndView();
  }
}
