package io.github.onceward.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.core.annotation.MergedAnnotations;

/** Recognizes the retry annotations whose advice runs inside {@link Once}. */
final class Retries {
  /** Spring Framework's own {@code @Retryable} runs outside, so each of its tries is a call. */
  private static final Set<String> ANNOTATIONS =
      Set.of(
          "org.springframework.retry.annotation.Retryable",
          "io.github.resilience4j.retry.annotation.Retry");

  private Retries() {}

  static boolean areDeclared(Method method, Class<?> owner) {
    return Stream.<AnnotatedElement>of(method, owner)
        .map(each -> MergedAnnotations.from(each, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY))
        .anyMatch(annotations -> ANNOTATIONS.stream().anyMatch(annotations::isPresent));
  }

  static void warn(Method method, String message) {
    System.getLogger("io.github.onceward")
        .log(System.Logger.Level.WARNING, "@Once on " + method + ": " + message);
  }
}
