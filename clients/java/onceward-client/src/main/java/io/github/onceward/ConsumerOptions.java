package io.github.onceward;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HexFormat;

/**
 * The base of broker adapters: call options that apply to every message of a consumer. Unless the
 * client or the consumer sets them, {@code maxAttempts} is 10 and {@code tombstone} is 30 days.
 *
 * @param <S> the adapter
 */
public abstract class ConsumerOptions<S extends ConsumerOptions<S>> extends CallOptions<S> {
  private static final int MAX_ATTEMPTS = 10;
  private static final Duration TOMBSTONE = Duration.ofDays(30);

  private final Calls calls;

  protected ConsumerOptions(Onceward client) {
    super(client.defaults.copy());
    calls = client.calls;
    if (settings.begin.getMaxAttempts() == 0) {
      settings.begin.setMaxAttempts(MAX_ATTEMPTS);
    }
    if (settings.tombstoneMs == 0) {
      settings.tombstoneMs = TOMBSTONE.toMillis();
    }
  }

  /** Drops the default window of a repeatable call, for an effect that is only a transaction. */
  protected final void withoutDefaultRetryWindow() {
    settings.hasRetryWindow = true;
  }

  /** Throws an {@link IllegalArgumentException} that names every invalid option. */
  protected final void checkOptions() {
    if (settings.faults() != null) {
      throw new IllegalArgumentException(settings.faults());
    }
  }

  /**
   * Creates the call for one message. Its verdict is that of {@link Handling#retryFor}, but it
   * never waits, because the adapter schedules the retries.
   */
  protected final Handling handle(String operation, String key) {
    Settings call = settings.of(operationName(operation), keyName(key));
    // A nonzero retryFor enables the verdict DEAD, for failures that no retry can fix. With 1 ns,
    // there is no time for a retry, so the call never sleeps.
    return new Handling(calls, call).retryFor(Duration.ofNanos(1));
  }

  /**
   * Whether the sidecar has a record for the call.
   *
   * @throws OncewardNotRunException if the sidecar is unavailable or the call is invalid
   */
  protected final boolean hasRecord(Handling call) {
    return new Run(calls, call.settings, Result.class).get().getFound();
  }

  /**
   * Sends the Complete again if it got no response in the previous try of this message. Returns the
   * new verdict, or null if the call should run.
   */
  protected static Verdict completeAgain(Handling call, Verdict previous) {
    return call.completeAgain(previous);
  }

  /** The operation as it is stored: itself, or its hash if it is too long. */
  protected static String operationName(String operation) {
    return shortened(operation, Settings.OPERATION_MAX);
  }

  /** The key as it is stored: itself, or its hash if it is too long. */
  protected static String keyName(String key) {
    return shortened(key, Settings.KEY_MAX);
  }

  /** The name of a stream, or its hash if it is too long. */
  protected static String streamName(String name) {
    return shortened(name, Settings.STREAM_MAX);
  }

  private static String shortened(String name, int maximum) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    return bytes.length <= maximum
        ? name
        : "sha256:" + HexFormat.of().formatHex(Completion.sha256(bytes));
  }
}
