package io.github.onceward.servlet;

import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.Result;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Guards POST and PATCH requests that have an Idempotency-Key header. The servlet runs once per
 * key, and retries get the stored response. Other requests pass through.
 *
 * <p>Register it after authentication and rate limits, because a 401, 408, 425 or 429 leaves the
 * outcome unknown unless {@link Builder#retryOn} lists it. A servlet gets its attempt with {@link
 * io.github.onceward.Attempt#current}.
 */
public final class IdempotencyKeyFilter implements Filter {
  private static final Set<String> METHODS = Set.of("POST", "PATCH");

  /** The request attribute that marks a request as already guarded. */
  private static final String GUARDED = IdempotencyKeyFilter.class.getName();

  private static final System.Logger LOGGER = System.getLogger("io.github.onceward");

  private final Onceward client;
  private final Function<HttpServletRequest, String> scope;
  private final boolean isRequired;
  private final Ambiguous ambiguous;
  private final StatusRules rules;
  private final Consumer<Once<Result>> options;
  private final Predicate<HttpServletRequest> repeatable;
  private final AtomicLong bodyMemory;
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  private IdempotencyKeyFilter(Builder builder) {
    client = builder.client;
    scope = builder.scope;
    isRequired = builder.isRequired;
    ambiguous = builder.ambiguous;
    rules = new StatusRules(builder.ambiguousOn, builder.retryOn);
    options = builder.options;
    repeatable = builder.repeatable;
    bodyMemory = new AtomicLong(builder.bodyMemory);
  }

  /**
   * Returns a builder for a filter.
   *
   * @param scope returns the owner of the key, such as the id of the user or tenant, so that
   *     clients cannot read each other's responses
   */
  public static Builder builder(Onceward client, Function<HttpServletRequest, String> scope) {
    return new Builder(client, scope);
  }

  /**
   * Responds to an exception from a call inside a handler, with the filter's statuses and texts. It
   * never sends the exception's message, which may quote the error of another caller's attempt.
   */
  public static void sendProblem(OncewardNotRunException notRun, HttpServletResponse response)
      throws IOException {
    Refusal.ofInnerCall(notRun).send(response);
  }

  /**
   * Gives the filter the exception behind a servlet's response, whose status must be 400 or above.
   * After a {@link io.github.onceward.RetryableException} a retry runs the servlet again, and after
   * a {@link io.github.onceward.FatalException} the response is stored, whatever its status. A 4xx
   * other than 402 leaves the outcome unknown if it is the status of an HTTP client's exception. So
   * does any 4xx after a temporary database failure, such as a version conflict. Any other
   * exception leaves the decision to the status. Call it before an asynchronous request completes.
   * It does nothing if the request is not guarded.
   */
  public static void setError(ServletRequest request, Throwable error) {
    request.setAttribute(ServletCall.SET_ERROR, error);
  }

  @Override
  public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
      throws IOException, ServletException {
    if (!(request instanceof HttpServletRequest asked)
        || !(response instanceof HttpServletResponse answer)
        || request.getAttribute(GUARDED) != null) {
      chain.doFilter(request, response);
      return;
    }
    List<String> keys = Collections.list(asked.getHeaders("Idempotency-Key"));
    if (!METHODS.contains(asked.getMethod()) || (keys.isEmpty() && !isRequired)) {
      chain.doFilter(request, response);
      return;
    }
    RequestBody body = new RequestBody(bodyMemory);
    ServletCall call = null;
    try {
      String key = RequestKey.of(keys, scope.apply(asked));
      byte[] bytes = body.read(asked);
      asked.setAttribute(GUARDED, true);
      HttpServletRequest readable = bytes == null ? asked : new GuardedRequest(asked, bytes);
      call = new ServletCall(readable, answer, chain, ambiguous, rules);
      Result stored = serveOnce(key, readable, fingerprintOf(asked, bytes), call);
      if (stored == null) {
        call.finish();
      } else {
        StoredAnswer.send(stored, answer);
      }
    } catch (Refusal refusal) {
      refusal.send(answer);
    } finally {
      if (call == null) {
        body.release();
      } else {
        call.whenEnded(body::release);
      }
    }
  }

  private RequestFingerprint fingerprintOf(HttpServletRequest request, byte[] body)
      throws IOException {
    RequestFingerprint fingerprint = RequestFingerprint.of(request, body);
    if (!fingerprint.coversBody() && !hasWarned.getAndSet(true)) {
      LOGGER.log(
          System.Logger.Level.WARNING,
          "An earlier filter has consumed the request body, so retries cannot be compared and get"
              + " 409. Register IdempotencyKeyFilter before that filter.");
    }
    return fingerprint;
  }

  /** Returns the response to replay, or null if the servlet has run. */
  private Result serveOnce(
      String key, HttpServletRequest request, RequestFingerprint fingerprint, ServletCall call)
      throws Refusal {
    Function<Integer, Once<Result>> onceAt =
        hop -> onceFor(Redirects.keyOf(key, hop), request, fingerprint);
    Function<Result, Result> toStore =
        fingerprint.coversBody() ? Function.identity() : StoredAnswer::withoutReplay;
    // A client follows a 307 or 308 with the same key, so each redirect hop has its own record.
    int hop = 0;
    while (true) {
      try {
        CompletableFuture<Result> stored =
            onceAt.apply(hop).runAsync(attempt -> call.run(attempt).thenApply(toStore));
        if (!call.hasRun()) {
          return stored.join();
        }
        if (stored.state() == Future.State.FAILED) {
          call.notStored(stored.exceptionNow());
        }
        return null;
      } catch (OncewardException | ServletCall.HeldException e) {
        if (call.hasRun()) {
          return null; // The client gets the servlet's response, whether or not it was stored.
        }
        if (!(e instanceof OncewardNotRunException notRun)) {
          throw e;
        }
        if (notRun.outcome() != Outcome.MISMATCH) {
          throw Refusal.of(notRun);
        }
        hop =
            Redirects.nextHop(
                RequestFingerprint.targetOf(request), hop, onceAt.andThen(Once::peek));
      }
    }
  }

  private Once<Result> onceFor(
      String key, HttpServletRequest request, RequestFingerprint fingerprint) {
    Once<Result> once = client.once(request.getMethod(), key, Result.class).detached();
    once.fingerprint(fingerprint.digest(), fingerprint.previous());
    if (repeatable.test(request)) {
      once.repeatable();
    }
    options.accept(once);
    return once;
  }

  /** Selects and configures the guarded requests. */
  public static final class Builder {
    private final Onceward client;
    private final Function<HttpServletRequest, String> scope;
    private boolean isRequired;
    private Ambiguous ambiguous = Ambiguous.HOLD;
    private Set<Integer> ambiguousOn = Set.of();
    private Set<Integer> retryOn = Set.of();
    private Consumer<Once<Result>> options = once -> {};
    private Predicate<HttpServletRequest> repeatable = request -> false;
    private long bodyMemory = 32 << 20;

    private Builder(Onceward client, Function<HttpServletRequest, String> scope) {
      this.client = Objects.requireNonNull(client);
      this.scope = Objects.requireNonNull(scope);
    }

    /** Rejects POST and PATCH requests without a key with 400. By default they pass through. */
    public Builder required() {
      isRequired = true;
      return this;
    }

    /** Sets what happens after an unknown outcome. The default is {@link Ambiguous#HOLD}. */
    public Builder onAmbiguous(Ambiguous mode) {
      ambiguous = Objects.requireNonNull(mode);
      return this;
    }

    /**
     * Lists statuses that leave the outcome unknown, besides 401, 408, 425 and 429. They are never
     * stored, and hold the key unless the mode is {@link Ambiguous#RETRY}. Do not list a status
     * that the servlet sends itself. Its own RetryableException or FatalException still applies.
     *
     * @throws IllegalArgumentException unless every status is from 400 to 599
     */
    public Builder ambiguousOn(int... statuses) {
      ambiguousOn = StatusRules.checked("ambiguousOn", statuses);
      return this;
    }

    /**
     * Lists statuses that the servlet sends only if nothing has happened, so that a retry runs it
     * again. The default is none. {@link #ambiguousOn} and the servlet's own FatalException take
     * precedence.
     *
     * @throws IllegalArgumentException unless every status is from 400 to 599
     */
    public Builder retryOn(int... statuses) {
      retryOn = StatusRules.checked("retryOn", statuses);
      return this;
    }

    /**
     * Sets the options of every call to the sidecar, such as {@code Once::repeatable} for servlets
     * that use {@code firstTime}.
     */
    public Builder options(Consumer<Once<Result>> setter) {
      options = Objects.requireNonNull(setter);
      return this;
    }

    /** Makes the matching requests repeatable: they run again after an unknown outcome. */
    public Builder repeatableIf(Predicate<HttpServletRequest> matches) {
      repeatable = Objects.requireNonNull(matches);
      return this;
    }

    /**
     * Limits the total size of the request bodies in memory; further requests get 503. The default
     * is 32 MiB. A value below 10 MiB, the limit of one body, counts as 10 MiB.
     */
    public Builder bodyMemory(long bytes) {
      bodyMemory = Math.max(bytes, RequestBody.BYTES_MAX);
      return this;
    }

    public IdempotencyKeyFilter build() {
      return new IdempotencyKeyFilter(this);
    }
  }
}
