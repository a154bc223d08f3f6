package io.github.onceward.testing;

import io.github.onceward.Onceward;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;

/** Provides a client for tests that needs no sidecar. */
public final class InMemory {
  private final Records records = new Records();
  private final Inbox inbox = new Inbox();

  /** Creates empty records for a client that outlives a test, such as a cached Spring bean. */
  public InMemory() {}

  /** Removes all records, events, planned crashes and advanced time. Call it before each test. */
  public void clear() {
    records.clear();
    inbox.clear();
  }

  /**
   * Moves the records' clock forward, which ends leases, backoffs and retry windows, and expires
   * results and keys. It moves no timer.
   */
  public void advanceTime(Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException("advanceTime cannot go back, but got " + duration);
    }
    records.advance(duration.toMillis());
  }

  /**
   * Lets the next effect run, and then loses the outcome of every running effect. Its call throws
   * {@code OncewardNotStoredException}. The next call sees what a retry sees after {@code kill -9}
   * and the end of the lease. If that effect throws anything but {@code RetryableException} or
   * {@code FatalException}, there is no crash.
   */
  public Crash crashAfterEffect() {
    return crashAfterEffect(null);
  }

  /** Like {@link #crashAfterEffect()}, for the next effect of this operation. */
  public Crash crashAfterEffect(String operation) {
    return records.plan(new Crash(operation));
  }

  /** Returns the enqueued events, oldest first and without duplicates. */
  public List<EnqueuedEvent> enqueued() {
    return inbox.events();
  }

  /**
   * Returns a builder for a client with its own in-memory records, which behave like a sidecar's.
   * Ordered calls, {@code sequences()} and resource leases need a real sidecar.
   */
  public static Onceward.Builder builder() {
    return new InMemory().client();
  }

  /** Returns a builder for a client that uses these records. */
  public Onceward.Builder client() {
    String name = "onceward " + UUID.randomUUID();
    Server server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .addService(new Sessions(records))
            .addService(inbox)
            .build();
    try {
      server.start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return Onceward.builder().channel(InProcessChannelBuilder.forName(name).build());
  }
}
