package io.github.onceward.testing;

import io.github.onceward.Onceward;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.UUID;

/** Provides a client for tests that needs no sidecar. */
public final class InMemory {
  private final Records records = new Records();

  /** Creates empty records for a client that outlives a test, such as a cached Spring bean. */
  public InMemory() {}

  /** Removes all records. Call it before each test. */
  public void clear() {
    records.clear();
  }

  /**
   * Returns a builder for a client with its own in-memory records, which behave like a sidecar's.
   * Ordered calls, {@code sequences()}, resource leases and {@code enqueue} need a real sidecar.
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
            .build();
    try {
      server.start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return Onceward.builder().channel(InProcessChannelBuilder.forName(name).build());
  }
}
