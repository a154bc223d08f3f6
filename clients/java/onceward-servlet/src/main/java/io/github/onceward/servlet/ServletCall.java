package io.github.onceward.servlet;

import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.OncewardException;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.Result;
import io.github.onceward.RetryableException;
import io.github.onceward.SpringStarter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** One run of the servlet. Its answer waits until it is stored. */
final class ServletCall {
  /**
   * The pause after an answer that asks for another request: when to send it is said there, if at
   * all.
   */
  private static final Duration AT_ONCE = Duration.ofMillis(1);

  /** Where {@link IdempotencyKeyFilter#setError} leaves its exception. */
  static final String SET_ERROR = IdempotencyKeyFilter.class.getName() + ".ERROR";

  /** Where Spring MVC leaves an exception that it has turned into a response. */
  private static final String HANDLED =
      "org.springframework.web.servlet.DispatcherServlet.EXCEPTION";

  /** Spring Security turns it into a 403 outside of this filter. */
  private static final String ACCESS_DENIED =
      "org.springframework.security.access.AccessDeniedException";

  /** Leaves room for the failure in the name of a checkpoint. */
  private static final int PATH_MAX = 128;

  /** The method and the path, without the query and path parameters, which may hold a secret. */
  private final String route;

  private final AsyncRequest request;
  private final RecordedResponse response;
  private final FilterChain chain;
  private final Ambiguous ambiguous;
  private final StatusRules rules;
  private boolean hasRun;
  private Exception thrown;

  ServletCall(
      HttpServletRequest request,
      HttpServletResponse response,
      FilterChain chain,
      Ambiguous ambiguous,
      StatusRules rules) {
    String path = request.getRequestURI().replaceFirst(";.*", "");
    this.route = request.getMethod() + " " + path.substring(0, Math.min(path.length(), PATH_MAX));
    this.response = new RecordedResponse(response);
    this.request = new AsyncRequest(request, this.response);
    this.chain = chain;
    this.ambiguous = ambiguous;
    this.rules = rules;
  }

  boolean hasRun() {
    return hasRun;
  }

  /** Runs the action now, or when asynchronous processing completes. */
  void whenEnded(Runnable action) {
    if (request.hasStarted()) {
      request.completed.thenRun(action);
    } else {
      action.run();
    }
  }

  /** The effect: runs the servlet, and completes with its response. */
  CompletableFuture<Result> run(Attempt attempt) {
    hasRun = true;
    try {
      chain.doFilter(request, response);
    } catch (IOException | ServletException | RuntimeException e) {
      thrown = e;
    }
    if (!request.hasStarted()) {
      return CompletableFuture.completedFuture(resultOf(attempt, thrown));
    }
    return request.completed.thenApply(ignored -> {
      Throwable error = (Throwable) request.getAttribute(RequestDispatcher.ERROR_EXCEPTION);
      if (thrown != null || request.isInterrupted()) {
        attempt.ambiguousFromHere();
        saveCause(attempt, "no response", thrown == null ? error : thrown);
        throw new HeldException("the asynchronous request ended before its work");
      }
      // Spring also sets that attribute for exceptions that it has handled.
      return resultOf(attempt, response.hasErrorResponse() ? null : error);
    });
  }

  private Result resultOf(Attempt attempt, Throwable error) {
    Throwable cause = unwrap(error);
    if (attempt.owns(cause) && (cause == error || ambiguous != Ambiguous.RETRY)) {
      throw cause instanceof RetryableException retryable
          ? retryable.withDefaultPause(AT_ONCE)
          : (FatalException) cause;
    }
    boolean isDenied = cause != null && isA(cause.getClass(), ACCESS_DENIED);
    int status = isDenied ? 403 : error == null ? response.getStatus() : 500;
    if (status < 400) {
      return StoredAnswer.of(response);
    }
    Throwable set = errorIn(SET_ERROR);
    Throwable behind = error != null ? cause : set != null ? set : errorIn(HANDLED);
    // A 409 for a busy inner call or a database failure must not become the stored response.
    boolean mayBeBusy = status == 409 || status >= 500;
    boolean isDoubtful =
        rules.isDoubtful(status, behind, attempt)
            || mayBeBusy && behind instanceof RetryableException
            || error != null && cause instanceof FatalException;
    if (error == null && attempt.owns(behind)) {
      if (!(behind instanceof RetryableException retryable)) {
        return StoredAnswer.of(response);
      }
      // After a rollback, a 4xx that can be stored is the application's final response.
      if (!retryable.isOfRollback() || set != null || isDoubtful) {
        throw retryable.withDefaultPause(AT_ONCE);
      }
    }
    SpringStarter.reportError(attempt, behind);
    String failed = "the servlet responded with " + status;
    boolean isAmbiguous =
        isDoubtful
            || status >= 500
            || !isDenied && attempt.hasPendingCall()
            || mayBeBusy
                && behind instanceof OncewardNotRunException inner
                && isPending(inner.outcome());
    // An exception that nothing has handled is no response that the servlet chose.
    boolean isListed = rules.retryOn().contains(status) && (error == null || isDenied);
    if (isListed && !isDoubtful || isAmbiguous && ambiguous == Ambiguous.RETRY) {
      throw new RetryableException(failed, error, AT_ONCE);
    }
    if (isDoubtful || isAmbiguous && (ambiguous == Ambiguous.HOLD || status < 500)) {
      saveCause(attempt, "status " + status, isDoubtful || mayBeBusy ? behind : null);
      throw new HeldException(failed);
    }
    if (isDenied) {
      return StoredAnswer.ofError(status);
    }
    return error == null ? StoredAnswer.of(response) : StoredAnswer.ofStatus(status);
  }

  private Throwable errorIn(String attribute) {
    return request.getAttribute(attribute) instanceof Throwable error ? error : null;
  }

  /** Stores the exception's type, but never its message. */
  private void saveCause(Attempt attempt, String failure, Object error) {
    String type = error instanceof Throwable e ? ", " + unwrap(e).getClass().getName() : "";
    attempt.saveCause(route + ": " + failure + type);
  }

  private static Throwable unwrap(Throwable error) {
    return error instanceof ServletException && error.getCause() != null
        ? unwrap(error.getCause())
        : error;
  }

  /** Compares names, because this module does not depend on Spring. */
  private static boolean isA(Class<?> type, String name) {
    return type != null
        && (type.getName().equals(name)
            || isA(type.getSuperclass(), name)
            || Stream.of(type.getInterfaces()).anyMatch(each -> isA(each, name)));
  }

  private static boolean isPending(Outcome outcome) {
    return Set.of(Outcome.IN_PROGRESS, Outcome.BACKING_OFF, Outcome.GAP, Outcome.UNRESOLVED)
        .contains(outcome);
  }

  /** Replaces a successful response if its transaction did not commit. */
  void notStored(Throwable reason) {
    boolean isUncommitted = reason.getClass() == OncewardException.class;
    if (isUncommitted && !request.hasStarted() && response.getStatus() < 400) {
      thrown = (OncewardException) reason;
    }
  }

  /** Sends what the caller has not got. */
  void finish() throws IOException, ServletException, Refusal {
    if (unwrap(thrown) instanceof OncewardNotRunException notRun
        && notRun.outcome() == Outcome.MISMATCH) {
      throw Refusal.ofInnerCall(notRun);
    }
    if (thrown instanceof IOException e) {
      throw e;
    } else if (thrown instanceof ServletException e) {
      throw e;
    } else if (thrown instanceof RuntimeException e) {
      throw e;
    }
    response.finish();
  }

  /** The servlet has answered that it failed: nobody knows what has happened. */
  static final class HeldException extends RuntimeException {
    private static final long serialVersionUID = 1;

    HeldException(String message) {
      super(message, null, false, false);
    }
  }
}
