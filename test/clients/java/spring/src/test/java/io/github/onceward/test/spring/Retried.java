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
  private Retried() {}

  static class OnMethod {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    public String springRetry(String key, Supplier<String> work) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    @Transactional
    public String springRetryTransactional(String key, Supplier<String> work) {
      return work.get();
    }

    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    public String inRequest(Supplier<String> work) {
      return work.get();
    }
  }

  @Retryable(backoff = @Backoff(1))
  @Transactional
  static class OnClass {
    @Once(operation = "retried", key = "#key", inTx = true)
    public String springRetryOnClass(String key, Supplier<String> work) {
      return work.get();
    }
  }

  static class Recovering {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retryable(backoff = @Backoff(1))
    @Transactional
    public String recovered(String key, Supplier<String> work, Supplier<String> fallback) {
      return work.get();
    }

    @Recover
    public String recover(
        RuntimeException error, String key, Supplier<String> work, Supplier<String> fallback) {
      return fallback.get();
    }
  }

  static class Resilient {
    @Once(operation = "retried", key = "#key", inTx = true)
    @Retry(name = "provider")
    public String resilience4j(String key, Supplier<String> work) {
      return work.get();
    }

    @Once(operation = "retried", key = "#key", inTx = true)
    @Retry(name = "provider", fallbackMethod = "recover")
    public String recovered(String key, Supplier<String> work, Supplier<String> fallback) {
      return work.get();
    }

    public String recover(
        String key, Supplier<String> work, Supplier<String> fallback, RuntimeException error) {
      return fallback.get();
    }
  }

  /** What an application's own aspect does around a method. */
  interface Advice {
    String around(Supplier<String> method);
  }

  static class Advised {
    @Once(operation = "retried", key = "#key", inTx = true)
    public String advised(String key, Supplier<String> work, Advice advice) {
      return work.get();
    }
  }

  @Aspect
  @Order(Ordered.LOWEST_PRECEDENCE - 10)
  static class OwnAspect {
    @Around("within(io.github.onceward.test.spring.Retried.Advised) && execution(* advised(..))")
    public Object around(ProceedingJoinPoint call) {
      return ((Advice) call.getArgs()[2])
          .around(() -> {
            try {
              return (String) call.proceed();
            } catch (Throwable e) {
              throw new IllegalStateException(e);
            }
          });
    }
  }
}
