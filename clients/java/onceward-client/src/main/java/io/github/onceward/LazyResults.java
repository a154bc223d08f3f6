package io.github.onceward;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;

/** Recognizes results whose work has not finished when the effect returns. */
final class LazyResults {
  private static final ClassValue<Boolean> PUBLISHERS =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          return type == Flow.Publisher.class
              || type.getName().equals("org.reactivestreams.Publisher")
              || type.getSuperclass() != null && get(type.getSuperclass())
              || Arrays.stream(type.getInterfaces()).anyMatch(this::get);
        }
      };

  private LazyResults() {}

  static boolean isPublisher(Object value) {
    return value != null && PUBLISHERS.get(value.getClass());
  }

  static boolean isFuture(Object value) {
    return value instanceof Future || value instanceof CompletionStage;
  }

  /** Whether a replay of this declared type is a completed {@link CompletableFuture}. */
  static boolean isFutureType(Type type) {
    Type raw = type instanceof ParameterizedType generic ? generic.getRawType() : type;
    return raw == CompletableFuture.class || raw == CompletionStage.class || raw == Future.class;
  }

  /** The type that a future completes with; any other type itself. */
  static Type valueTypeOf(Type type) {
    if (!isFutureType(type)) {
      return type;
    }
    return type instanceof ParameterizedType generic
        ? generic.getActualTypeArguments()[0]
        : Object.class;
  }

  static CompletableFuture<?> toCompletable(Object future) {
    CompletableFuture<Object> result = new CompletableFuture<>();
    if (future instanceof CompletionStage<?> stage) {
      stage.whenComplete((value, error) -> {
        if (error == null) {
          result.complete(value);
        } else {
          result.completeExceptionally(error);
        }
      });
      return result;
    }
    return result.completeAsync(
        () -> {
          try {
            return ((Future<?>) future).get();
          } catch (InterruptedException | ExecutionException e) {
            throw new CompletionException(e);
          }
        },
        Calls.WORKERS);
  }

  /** Waits for a future's value, so that a transaction does not commit before its work is done. */
  static Object await(Object value) throws Exception {
    if (isPublisher(value)) {
      throw new IllegalArgumentException(
          "the transaction returned a Publisher, which has not run: block inside the transaction");
    }
    try {
      return isFuture(value) ? Caller.awaitAnyway(toCompletable(value)) : value;
    } catch (ExecutionException e) {
      throw unwrap(e) instanceof Exception cause ? cause : e;
    }
  }

  static Throwable unwrap(Throwable error) {
    boolean isWrapper = error instanceof CompletionException || error instanceof ExecutionException;
    return isWrapper && error.getCause() != null ? unwrap(error.getCause()) : error;
  }
}
