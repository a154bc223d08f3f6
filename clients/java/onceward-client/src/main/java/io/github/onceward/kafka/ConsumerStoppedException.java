package io.github.onceward.kafka;

/**
 * The consumer stopped without committing a record, because an option is invalid or because of
 * {@link DeadLetters#STOP}.
 */
public final class ConsumerStoppedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public ConsumerStoppedException(String message, Throwable cause) {
    super("the consumer stopped: " + message, cause);
  }
}
