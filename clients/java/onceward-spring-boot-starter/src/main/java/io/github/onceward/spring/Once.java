package io.github.onceward.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean's method once per key, and replays its result. It applies after method security and
 * outside {@code @Transactional}. As with any Spring proxy, a call through {@code this} bypasses
 * it.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface Once {
  /** The {@link #deadLetters} that stops the listener instead, without committing the record. */
  String STOP = "<stop>";

  /**
   * The name of the effect, such as {@code charge}. Required with a key. Without a key, it
   * distinguishes several transactions of one request.
   */
  String operation() default "";

  /**
   * A SpEL expression over the arguments, such as {@code #payment.id}. With {@link #inTx} it may be
   * omitted to use the Idempotency-Key of the current request.
   */
  String key() default "";

  /**
   * A SpEL expression for the value that must not differ between retries, such as {@code #payment}.
   */
  String fingerprint() default "";

  /**
   * Runs the method in a Spring transaction that also writes the effect's row, and that any
   * exception rolls back. With a key it implies {@link #repeatable}.
   */
  boolean inTx() default false;

  /** Lets the method run again after an unknown outcome. False keeps the client's default. */
  boolean repeatable() default false;

  /**
   * Overrides a client that is repeatable by default, as for an inner call to a provider that
   * accepts no idempotency key.
   */
  boolean notRepeatable() default false;

  /**
   * How long after the first attempt a retry may start, such as {@code 23h}. See {@link
   * io.github.onceward.CallOptions#retryWindow}. It defaults to the client's. Without one, a {@link
   * #repeatable} method gets 23 hours, and an {@link #inTx} method the sidecar's 89 days.
   */
  String retryWindow() default "";

  /** How long the result is replayed, such as {@code 90d}. It defaults to the client's. */
  String retention() default "";

  /**
   * Where a {@code @KafkaListener} puts records that it cannot process: a topic, {@code @name} of a
   * {@link io.github.onceward.kafka.DeadLetters} bean, or {@link #STOP}. It defaults to the
   * property {@code onceward.kafka.dead-letters}.
   *
   * <p>Such a listener commits a record only after it has been processed or dead-lettered. Its key
   * and operation default to those of {@link io.github.onceward.kafka.KafkaOnce}.
   */
  String deadLetters() default "";
}
