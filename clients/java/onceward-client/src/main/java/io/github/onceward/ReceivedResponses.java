package io.github.onceward;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Recognizes the responses that an HTTP client has received, as opposed to those that the
 * application built. It checks their methods, so it depends on no HTTP library. This is for
 * middlewares.
 */
public final class ReceivedResponses {
  private static final List<String> STATUS =
      List.of("statusCode", "getStatusCode", "status", "getStatus", "code", "getCode");

  /** Spring's statuses print as "404 NOT_FOUND". */
  private static final Pattern NUMBER = Pattern.compile("\\d{3}\\b");

  private static final int CAUSES_MAX = 10;

  /** These only carry another exception. Their subclasses may be the application's own errors. */
  private static final Set<String> WRAPPERS =
      Set.of(
          "java.io.IOException",
          "java.io.UncheckedIOException",
          "java.lang.Exception",
          "java.lang.IllegalStateException",
          "java.lang.RuntimeException",
          "java.lang.reflect.InvocationTargetException",
          "java.lang.reflect.UndeclaredThrowableException",
          "java.util.concurrent.CompletionException",
          "java.util.concurrent.ExecutionException",
          "jakarta.servlet.ServletException",
          "com.google.common.util.concurrent.UncheckedExecutionException",
          "org.springframework.cloud.client.circuitbreaker.NoFallbackAvailableException",
          "org.springframework.core.retry.RetryException",
          "org.springframework.retry.ExhaustedRetryException",
          "reactor.core.Exceptions$ReactiveException",
          "reactor.core.Exceptions$RetryExhaustedException");

  /** The method that returns the status, for a type that holds a received response. */
  private static final ClassValue<Optional<Method>> STATUS_METHODS =
      new ClassValue<>() {
        @Override
        protected Optional<Method> computeValue(Class<?> type) {
          try {
            return isReceived(type) ? getter(type, STATUS) : Optional.empty();
          } catch (LinkageError e) {
            return Optional.empty(); // A method mentions a class that is not on the class path.
          }
        }
      };

  private ReceivedResponses() {}

  /**
   * Whether the exception reports a received response with this status. It checks the cause of a
   * wrapper, but not the cause of the application's own error.
   */
  public static boolean isReportOf(Throwable error, int status) {
    return Stream.iterate(
            error, cause -> cause != null, cause -> isWrapper(cause) ? cause.getCause() : null)
        .limit(CAUSES_MAX)
        .anyMatch(cause -> statusOf(cause) == status);
  }

  private static boolean isWrapper(Throwable error) {
    return error instanceof OncewardException && !(error instanceof FatalException)
        || WRAPPERS.contains(error.getClass().getName());
  }

  /** Whether the exception, or one of its causes, reports a received response with this status. */
  public static boolean hasStatus(Throwable error, int status) {
    return Stream.iterate(error, cause -> cause != null, Throwable::getCause)
        .limit(CAUSES_MAX)
        .anyMatch(cause -> statusOf(cause) == status);
  }

  /**
   * Returns an effect's value, unless it is or lists a received response that reports a failure.
   */
  static <T> T checkReturned(T value) {
    if (value instanceof List<?> list) {
      list.forEach(ReceivedResponses::checkStatus);
    }
    checkStatus(value);
    return value;
  }

  private static void checkStatus(Object value) {
    int status = value == null ? 0 : statusOf(value);
    if (status >= 400) {
      throw new IllegalStateException(
          "the effect returned an HTTP response with status "
              + status
              + ", so its outcome is unknown. Check the status, and return data or throw"
              + " RetryableException or FatalException");
    }
  }

  private static boolean isReceived(Class<?> type) {
    if (Throwable.class.isAssignableFrom(type)) {
      // Spring's ErrorResponse is the application's way to choose a status. Its own errors may have
      // a request id too, so those of AWS and Stripe are recognized by methods of their own.
      return has(type, "getResponseHeaders", "responseHeaders", "response", "getRequest")
              && !has(type, "getDetailMessageCode")
          || has(type, "statusCode", "getStatusCode")
              && has(type, "headers", "getHttpHeaders", "extendedRequestId", "getStripeError");
    }
    // A received response knows its request, or holds a connection.
    return !type.isRecord()
        && has(type, "headers", "getHeaders")
        && (has(type, "request", "getRequest", "raw")
            || AutoCloseable.class.isAssignableFrom(type) && has(type, "getStatusCode", "getCode"));
  }

  private static boolean has(Class<?> type, String... names) {
    return getter(type, List.of(names)).isPresent();
  }

  /** Skips the declarations that reflection may not call, such as those in the JDK's internals. */
  private static Optional<Method> getter(Class<?> type, List<String> names) {
    return names.stream()
        .flatMap(name ->
            supertypes(type)
                .flatMap(each -> Arrays.stream(each.getDeclaredMethods()))
                .filter(method -> method.getName().equals(name)))
        .filter(method -> method.getParameterCount() == 0)
        .filter(method -> Modifier.isPublic(method.getModifiers()) && method.trySetAccessible())
        .findFirst();
  }

  private static Stream<Class<?>> supertypes(Class<?> type) {
    Stream<Class<?>> parents =
        Stream.concat(Stream.ofNullable(type.getSuperclass()), Arrays.stream(type.getInterfaces()));
    return Stream.concat(Stream.of(type), parents.flatMap(ReceivedResponses::supertypes));
  }

  /** Returns 0 unless the value holds a received response. */
  private static int statusOf(Object value) {
    Method method = STATUS_METHODS.get(value.getClass()).orElse(null);
    if (method == null) {
      return 0;
    }
    try {
      Matcher number = NUMBER.matcher(String.valueOf(method.invoke(value)));
      return number.lookingAt() ? Integer.parseInt(number.group()) : 0;
    } catch (ReflectiveOperationException e) {
      return 0;
    }
  }
}
