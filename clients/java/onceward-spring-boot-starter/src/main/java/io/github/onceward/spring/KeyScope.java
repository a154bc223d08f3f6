package io.github.onceward.spring;

import jakarta.servlet.http.HttpServletRequest;

/** Define a bean of this type to scope idempotency keys by something other than the principal. */
@FunctionalInterface
public interface KeyScope {
  /** Returns a stable identity, such as a tenant id. Null rejects the request with 400. */
  String of(HttpServletRequest request);
}
