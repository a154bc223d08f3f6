package io.github.onceward;

import io.grpc.Channel;
import java.lang.reflect.Type;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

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

  private final AuthenticatedChannel channel;
  final Calls calls;
  final Settings defaults;

  private Onceward(AuthenticatedChannel channel, Settings defaults) {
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
   * Stores an event in the sidecar's inbox, which delivers it to the topic's targets. A retry with
   * the same key and body is a duplicate. Bytes are sent unchanged, a string as UTF-8, and any
   * other body as JSON.
   *
   * @throws OncewardNotRunException if the key was used for a different body, the call is invalid,
   *     or the sidecar is unavailable or full. After {@link Outcome#NO_ANSWER} the event may be
   *     stored: retry it with the same key.
   */
  public Enqueued enqueue(String topic, String key, Object body) {
    return enqueue(topic, key, body, options -> {});
  }

  /** The same with options, as in {@code options -> options.stream(orderId).sequence(3)}. */
  public Enqueued enqueue(String topic, String key, Object body, Consumer<EnqueueOptions> setUp) {
    EnqueueOptions options = new EnqueueOptions(defaults, topic, key);
    setUp.accept(options);
    return options.send(channel, body);
  }

  /**
   * Ends the client, and its connection if it made it. Let every effect end first: what has run and
   * is not stored counts as unknown. Results on their way are stored before, and attempts whose
   * callers have left are given up, for 5 s at most.
   */
  @Override
  public void close() {
    calls.close();
    channel.close();
  }

  /** Says where the sidecar is, and what all calls ask for. */
  public static final class Builder extends CallOptions<Builder> {
    private String address = Connection.configuredAddress();
    private final Credentials credentials = new Credentials();
    private Channel channel;
    private Duration startTimeout = Duration.ofSeconds(30);

    private Builder() {
      super(new Settings(new GsonCodec()));
    }

    /**
     * The sidecar's address: host:port, https://host:port for TLS, or unix:/path. Defaults to
     * {@code ONCEWARD_ADDRESS}, or 127.0.0.1:7600.
     */
    public Builder address(String hostAndPort) {
      this.address = hostAndPort;
      return this;
    }

    /** The token that every call carries. Defaults to {@code ONCEWARD_TOKEN}. */
    public Builder token(String token) {
      credentials.token = token;
      return this;
    }

    /** A file with the token, reloaded when it changes. Defaults to {@code ONCEWARD_TOKEN_FILE}. */
    public Builder tokenFile(Path file) {
      credentials.tokenFile = file;
      return this;
    }

    /**
     * A PEM file with the CAs that may sign the sidecar's certificate. Defaults to {@code
     * ONCEWARD_CALLER_CA}, or the JVM's trust store.
     */
    public Builder ca(Path file) {
      credentials.ca = file;
      return this;
    }

    /**
     * A PEM file with the client's certificate chain. Defaults to {@code
     * ONCEWARD_CALLER_CERTIFICATE}.
     */
    public Builder certificate(Path file) {
      credentials.certificate = file;
      return this;
    }

    /**
     * A PEM file with the certificate's RSA or ECDSA key. Defaults to {@code
     * ONCEWARD_CALLER_PRIVATE_KEY}.
     */
    public Builder privateKey(Path file) {
      credentials.privateKey = file;
      return this;
    }

    /**
     * Allows sending the token to another host without TLS, for a service mesh that encrypts it.
     * Defaults to {@code ONCEWARD_CALLER_PLAINTEXT}.
     */
    public Builder plaintext(boolean isAllowed) {
      credentials.plaintext = isAllowed;
      return this;
    }

    /** Uses the application's own channel, with its TLS settings. The application closes it. */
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
     * @throws OncewardException if the credentials are invalid, or no sidecar answers at the
     *     address
     */
    public Onceward build() {
      Credentials resolved = credentials.resolve();
      return new Onceward(
          channel == null
              ? Connection.open(address, resolved, startTimeout)
              : new AuthenticatedChannel(resolved, channel),
          settings.copy());
    }
  }
}
