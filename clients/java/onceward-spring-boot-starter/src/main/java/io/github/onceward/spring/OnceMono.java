package io.github.onceward.spring;

import io.github.onceward.Once;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.springframework.aop.ProxyMethodInvocation;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.ContextView;

/**
 * Guards a method that returns a Mono. Spring presents a Kotlin suspending function as one. Only
 * this class refers to Reactor, which an application need not have.
 */
final class OnceMono {
  private OnceMono() {}

  /**
   * Each subscription is one call. Begin blocks, so it runs off the event loop. A subscriber that
   * cancels does not stop the effect, whose outcome would then be unknown.
   */
  static Object guard(Supplier<Once<Object>> guarded, ProxyMethodInvocation call) {
    Executor blocking = task -> Schedulers.boundedElastic().schedule(task);
    return Mono.deferContextual(context ->
        Mono.fromFuture(
            CompletableFuture.supplyAsync(() -> start(guarded.get(), call, context), blocking)
                .thenCompose(Function.identity()),
            true));
  }

  private static CompletableFuture<Object> start(
      Once<Object> guarded, ProxyMethodInvocation call, ContextView context) {
    try {
      return guarded.runAsync(attempt -> {
        Mono<?> effect = (Mono<?>) OnceMethod.proceed(call.invocableClone());
        return effect.cast(Object.class).contextWrite(context).toFuture();
      });
    } catch (Exception e) {
      throw new CompletionException(e);
    }
  }
}
