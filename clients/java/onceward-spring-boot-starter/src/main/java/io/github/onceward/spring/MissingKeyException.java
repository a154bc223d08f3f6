package io.github.onceward.spring;

import java.lang.reflect.Method;

/**
 * A method that uses the request's Idempotency-Key was called without one. The starter responds
 * with 400, unless an exception handler of the application matches it.
 */
public final class MissingKeyException extends IllegalStateException {
  private static final long serialVersionUID = 1;

  MissingKeyException(Method method) {
    super("@Once on " + method + " has no key, so it needs a request with an Idempotency-Key");
  }
}
