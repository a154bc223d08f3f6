package io.github.onceward;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Asks a sidecar. One client serves all threads of a process. */
public final class Onceward implements AutoCloseable {
  /**
   * Makes the table that {@link Attempt#firstTime} writes to, in PostgreSQL, MySQL, MariaDB and
   * SQLite.
   */
  public static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS onceward_effects (
        id CHAR(64) NOT NULL PRIMARY KEY,
        result TEXT,
        created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
      )""";

  private final Channel channel;
  private final Calls calls;
  private final Settings defaults;
  private final ManagedChannel own;

  private Onceward(Channel channel, ManagedChannel own, Settings defaults) {
    ScheduledThreadPoolExecutor timer =
        new ScheduledThreadPoolExecutor(1, task -> Calls.daemon(task, "onceward-timer"));
    timer.setRemoveOnCancelPolicy(true);
    timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    // The timer's thread wakes up whenever a task becomes the earliest one. With this task ahead of
    // them, the timeout and the heartbeat of each call are scheduled and cancelled without that.
    timer.scheduleWithFixedDelay(() -> {}, 1, 1, TimeUnit.SECONDS);
    this.channel = channel;
    this.calls = new Calls(new Transport(channel, timer), timer);
    this.defaults = defaults;
    this.own = own;
  }

  /** Builds a client. Its options hold for every call, unless the call says otherwise. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * A call whose effect runs once for this operation and key. The type is that of the effect's
   * result, {@link Void} where it has none.
   */
  public <T> Once<T> once(String operation, String key, Class<T> type) {
    return new Once<>(calls, defaults.of(operation, key), type);
  }

  /** The same for a type with parameters, such as a list of receipts. */
  public <T> Once<T> once(String operation, String key, Type type) {
    return new Once<>(calls, defaults.of(operation, key), type);
  }

  /**
   * A message of a queue, whose effect runs once whatever the queue delivers again. The key is the
   * message's id.
   */
  public Handling handle(String operation, String key) {
    return new Handling(calls, defaults.of(operation, key));
  }

  /** A run of several steps, each of which happens once, such as the checkout of one order. */
  public Workflow workflow(String name, String instance) {
    return new Workflow(calls, defaults.copy(), name, instance);
  }

  /** A lease, such as that of a job that one process at a time may do. */
  public LeaseRequest lease(String resource) {
    Settings settings = defaults.of("", resource);
    return new LeaseRequest(calls, new LeaseCalls(channel, settings.tracedBy()), settings);
  }

  /** Reads and moves streams without running an effect. */
  public Sequences sequences() {
    return new Sequences(channel, defaults);
  }

  /**
   * Ends the client, and its connection if it made it. Let every effect end first: what has run and
   * is not stored counts as unknown. Results on their way are stored before, and attempts whose
   * callers have left are given up, for 5 s at most.
   */
  @Override
  public void close() {
    calls.close();
    if (own != null) {
      own.shutdownNow();
    }
  }

  /** Says where the sidecar is, and what all calls ask for. */
  public static final class Builder extends CallOptions<Builder> {
    private String address = Connection.configuredAddress();
    private Channel channel;
    private Duration startTimeout = Duration.ofSeconds(30);

    private Builder() {
      super(new Settings(new GsonCodec()));
    }

    /** Where the sidecar is: {@code ONCEWARD_ADDRESS}, or 127.0.0.1:7600, unless said otherwise. */
    public Builder address(String hostAndPort) {
      this.address = hostAndPort;
      return this;
    }

    /** Uses a connection of the caller's own, which the caller closes. */
    public Builder channel(Channel connection) {
      this.channel = connection;
      return this;
    }

    /** Turns results into JSON, such as {@link JsonCodec#jackson}. Without it Gson does. */
    public Builder json(JsonCodec codec) {
      settings.json = codec;
      return this;
    }

    /**
     * How long {@link #build} waits for a sidecar that starts together with its service, 30 s
     * unless said otherwise, zero for not at all. A JVM with little of a processor needs seconds of
     * it for itself.
     */
    public Builder startTimeout(Duration timeout) {
      this.startTimeout = Settings.capped(timeout);
      return this;
    }

    /**
     * Connects to the sidecar, and returns once it answers.
     *
     * @throws OncewardException if no sidecar answers at the address
     */
    public Onceward build() {
      if (channel != null) {
        return new Onceward(channel, null, settings.copy());
      }
      ManagedChannel own = Connection.open(address, startTimeout);
      return new Onceward(own, own, settings.copy());
    }
  }
}
