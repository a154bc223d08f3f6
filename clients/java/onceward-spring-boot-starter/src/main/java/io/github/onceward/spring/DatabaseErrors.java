package io.github.onceward.spring;

import io.github.onceward.Attempt;
import io.github.onceward.SpringStarter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import org.springframework.core.Ordered;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.ModelAndView;

/**
 * Keeps the filter from storing the response to a temporary database failure, such as a 409 for a
 * version conflict. The application's exception handlers still choose that response.
 */
final class DatabaseErrors implements HandlerInterceptor, HandlerExceptionResolver, Ordered {
  /** An asynchronous request reports its exception on a thread that has no current attempt. */
  private static final String ATTEMPT = DatabaseErrors.class.getName();

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public boolean preHandle(
      HttpServletRequest request, HttpServletResponse response, Object handler) {
    if (Attempt.current() != null) {
      request.setAttribute(ATTEMPT, Attempt.current());
    }
    return true;
  }

  @Override
  public ModelAndView resolveException(
      HttpServletRequest request, HttpServletResponse response, Object handler, Exception error) {
    if (request.getAttribute(ATTEMPT) instanceof Attempt attempt) {
      SpringStarter.reportError(attempt, error);
    }
    return null;
  }
}
