package io.github.onceward.test.spring;

import io.github.onceward.spring.Once;
import io.github.resilience4j.retry.annotation.Retry;
import java.util.function.Supplier;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.Recover;
import org.springframework.retry.annotation.Retryable;
import org.springframework.transaction.annotation.Transactional;

/** Methods with a retry or other advice inside {@code @Once}. The tests supply their bodies. */
final class Retried {
  /** A retried method cannot take these as arguments. */
  static volatile Supplier<String> work;

  static volatile Supplier<String> fallback;
  static volatile Advice advice;

  private Retried() {}

  static class OnMethod {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    public String springRetry(String key) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    @Transactional
    public String springRetryTransactional(String key) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    public String taking(String key, Object argument) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    public String notRetried(String key, Object argument) {
      return work.get();
    }

    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    public String inRequest() {
      return work.get();
    }
  }

  @Retryable(backoff = @Backoff(1))
  @Transactional
  static class OnClass {
    @Once(operation = "retried", key = "#key", inTx = true)
    public String springRetryOnClass(String key) {
      return work.get();
    }
  }

  static class Recovering {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    @Transactional
    public String recovered(String key) {
      return work.get();
    }

    @Recover
    public String recover(RuntimeException error, String key) {
      return fallback.get();
    }
  }

  static class Resilient {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retry(name = "provider")
    public String resilience4j(String key) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    @Retry(name = "provider", fallbackMethod = "recover")
    public String recovered(String key) {
      return work.get();
    }

    public String recover(String key, RuntimeException error) {
      return fallback.get();
    }
  }

  /** What an application's own aspect does around a method. */
  interface Advice {
    String around(Supplier<String> method);
  }

  static class Advised {
    @Once(operation = "retried", key = "#key", inTx = true)
    public String advised(String key, Object argument) {
      return work.get();
    }
  }

  @Aspect
  @Order(Ordered.LOWEST_PRECEDENCE - 10)
  static class OwnAspect {
    @Around("within(io.github.onceward.test.spring.Retried.Advised) && execution(* advised(..))")
    public Object around(ProceedingJoinPoint call) {
      return advice.around(() -> {
        try {
          return (String) call.proceed();
        } catch (Throwable e) {
          throw new IllegalStateException(e);
        }
      });
    }
  }
}
