package io.github.onceward;

import com.onceward.v1.BeginRequest;
import io.grpc.Channel;
import java.lang.reflect.Type;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;

/** A client of one sidecar. It is thread-safe, so a process needs only one. */
public final class Onceward implements AutoCloseable {
  /**
   * The SQL that creates the table for {@link Attempt#firstTime}, in PostgreSQL, MySQL, MariaDB and
   * SQLite.
   */
  public static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS onceward_effects (
        id CHAR(64) NOT NULL PRIMARY KEY,
        result TEXT,
        created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
      )\
      """;

  private final AuthenticatedChannel channel;
  final Calls calls;
  final Settings defaults;

  private Onceward(AuthenticatedChannel channel, String address, Settings defaults) {
    LockFreeTimer timer = new LockFreeTimer();
    this.channel = channel;
    this.calls = new Calls(new Transport(channel, timer), timer, address);
    this.defaults = defaults;
    defaults.inheritsRepeatable =
        defaults.begin.getLapsePolicy() == BeginRequest.LapsePolicy.TAKE_OVER;
  }

  /** Returns a builder for a client. Its options are defaults that each call can override. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Creates a call whose effect runs once for this operation and key. A key names one intent, such
   * as a payment or a refund. The type is that of the effect's result, or {@link Void} if it has
   * none.
   *
   * <p>Never call it inside a database transaction other than Spring's: use {@link Attempt#inTx}.
   *
   * <pre>{@code
   * // One mail per payment. After a crash, the key is held until an
   * // operator resolves it.
   * String mailId =
   *     onceward
   *         .once("receipt", payment.id(), String.class)
   *         .fingerprint(Map.of("email", payment.email()))
   *         .retention(Duration.ofDays(90))
   *         .run(attempt -> mailer.send(payment.email(), attempt.downstreamKey("mail")));
   * }</pre>
   */
  public <T> Once<T> once(String operation, String key, Class<T> type) {
    return new Once<>(calls, defaults.of(operation, key), type);
  }

  /** Like {@link #once(String, String, Class)}, for a generic result type such as a list. */
  public <T> Once<T> once(String operation, String key, Type type) {
    return new Once<>(calls, defaults.of(operation, key), type);
  }

  /**
   * Creates a call that runs the effect of a queue message once, even if it is redelivered. Use the
   * message's id as the key.
   */
  public Handling handle(String operation, String key) {
    return new Handling(calls, defaults.of(operation, key));
  }

  /** Returns one instance of a workflow, such as the checkout of an order. */
  public Workflow workflow(String name, String instance) {
    return new Workflow(calls, defaults.copy(), name, instance);
  }

  /** Creates a request for an exclusive lease. A lease prevents overlap, not repetition. */
  public LeaseRequest lease(String resource) {
    Settings settings = defaults.of("", resource);
    return new LeaseRequest(calls, new LeaseCalls(channel, settings.tracedBy()), settings);
  }

  /** Returns the API that reads and sets a stream's sequence number without running an effect. */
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

  /** Enqueues with options, such as {@code options -> options.stream(orderId).sequence(3)}. */
  public Enqueued enqueue(String topic, String key, Object body, Consumer<EnqueueOptions> setUp) {
    EnqueueOptions options = new EnqueueOptions(defaults, topic, key);
    setUp.accept(options);
    return options.send(channel, body);
  }

  /**
   * Closes the client, and its connection if the client created it. It waits up to 5 s to store
   * pending results, and to release keys whose Begin failed before the effect could start. Let all
   * effects finish first: an effect whose result is not stored has an unknown outcome.
   */
  @Override
  public void close() {
    calls.close();
    channel.close();
  }

  /** Configures the connection to the sidecar, and the default options of all calls. */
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

    /** Sets the codec for results, such as {@link JsonCodec#jackson}. The default uses Gson. */
    public Builder json(JsonCodec codec) {
      settings.json = codec;
      return this;
    }

    /**
     * Sets how long {@link #build} waits for a sidecar that is still starting. The default is 30 s,
     * and zero means no wait. The JVM's own warm-up counts toward this time, and takes several
     * seconds with little CPU.
     */
    public Builder startTimeout(Duration timeout) {
      this.startTimeout = Settings.capped(timeout);
      return this;
    }

    /**
     * Connects to the sidecar, and returns once it responds.
     *
     * @throws OncewardException if the credentials are invalid, or no sidecar responds at the
     *     address
     */
    public Onceward build() {
      Credentials resolved = credentials.resolve();
      return new Onceward(
          channel == null
              ? Connection.open(address, resolved, startTimeout)
              : new AuthenticatedChannel(resolved, channel),
          channel == null ? address : channel.authority(),
          settings.copy());
    }
  }
}
