package io.github.onceward;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Makes each call with the current token and certificates, and reloads their files. */
final class AuthenticatedChannel extends Channel {
  private static final long RELOAD_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long RECONNECT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long CONNECT_NANOS = TimeUnit.SECONDS.toNanos(20);

  /** A little longer than the JVM and grpc-java each cache the addresses of a name. */
  private static final long CACHED_NAME_NANOS = TimeUnit.SECONDS.toNanos(35);

  /** The cause of an UNAUTHENTICATED status if the call's credentials were replaced since. */
  static final class RotatedException extends Exception {
    private static final long serialVersionUID = 1;

    private RotatedException() {
      super("the credentials were rotated during the call", null, false, false);
    }
  }

  /** Token and files are null if they are not used. */
  private record State(BearerToken token, TlsFiles files, Channel channel) {}

  private final Credentials credentials;

  /** Null if the channel belongs to the application. */
  private final Function<TlsFiles, ManagedChannel> connect;

  private final PollingLock lock = new PollingLock();
  private volatile State state;
  private volatile long loadedAt = System.nanoTime();
  private volatile long reconnectedAt = System.nanoTime();

  /** When the channel was first seen trying to connect. Null while it is ready or idle. */
  private volatile Long connectingSince;

  /** Whether a connection attempt was replaced since the channel was last ready. */
  private volatile boolean hasRestarted;

  private boolean isClosed;

  /** Uses the application's channel. */
  AuthenticatedChannel(Credentials credentials, Channel channel) {
    this.credentials = credentials;
    connect = null;
    state = new State(BearerToken.read(credentials), null, channel);
  }

  /** Opens its own channel, and another one whenever the files change. */
  AuthenticatedChannel(
      Credentials credentials, TlsFiles files, Function<TlsFiles, ManagedChannel> connect) {
    this.credentials = credentials;
    this.connect = connect;
    state = new State(BearerToken.read(credentials), files, connect.apply(files));
  }

  @Override
  public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
    reconnectIfFailed();
    if (!credentials.hasToken() && state.files() == null) {
      return state.channel().newCall(method, options);
    }
    if (System.nanoTime() - loadedAt >= RELOAD_NANOS) {
      reload();
    }
    State used = state;
    CallOptions withToken =
        used.token() == null ? options : options.withCallCredentials(used.token());
    return new SimpleForwardingClientCall<>(used.channel().newCall(method, withToken)) {
      @Override
      public void start(Listener<R> listener, Metadata headers) {
        super.start(
            new SimpleForwardingClientCallListener<>(listener) {
              @Override
              public void onClose(Status status, Metadata trailers) {
                super.onClose(marked(status, used), trailers);
              }
            },
            headers);
      }
    };
  }

  private Status marked(Status status, State used) {
    if (status.getCode() != Status.Code.UNAUTHENTICATED) {
      return status;
    }
    reload();
    return state == used ? status : status.withCause(new RotatedException());
  }

  /** A file that is missing or invalid may be halfway through a rotation: the last one stays. */
  private void reload() {
    lock.lock();
    try {
      loadedAt = System.nanoTime();
      reloadToken();
      reloadFiles();
    } finally {
      lock.unlock();
    }
  }

  private void reloadToken() {
    try {
      BearerToken token = BearerToken.read(credentials);
      if (!Objects.equals(token, state.token())) {
        state = new State(token, state.files(), state.channel());
      }
    } catch (OncewardException e) {
      Warnings.once(e.getMessage() + ". The last valid token stays in use");
    }
  }

  private void reloadFiles() {
    State before = state;
    if (before.files() == null || isClosed) {
      return;
    }
    try {
      TlsFiles files = TlsFiles.read(credentials);
      if (!files.equals(before.files())) {
        state = new State(before.token(), files, connect.apply(files));
        ((ManagedChannel) before.channel()).shutdown(); // Calls in flight continue.
      }
    } catch (OncewardException e) {
      Warnings.once(e.getMessage() + ". The last valid certificates stay in use");
    }
  }

  @Override
  public String authority() {
    return state.channel().authority();
  }

  /**
   * The backoff of grpc-java grows from 1 s to 2 minutes, and cannot be configured. It also waits
   * without a limit for the handshake of a relay that has accepted the connection.
   */
  private void reconnectIfFailed() {
    if (connect == null || !(state.channel() instanceof ManagedChannel own)) {
      return;
    }
    ConnectivityState connectivity = own.getState(false);
    long now = System.nanoTime();
    Long since = connectingSince;
    // A restart copies the JVM's cached addresses into a new 30 s cache. Failing connections may
    // mean that those are outdated, so the first restart waits until they have expired.
    boolean mayHaveMoved = connectivity == ConnectivityState.TRANSIENT_FAILURE && !hasRestarted;
    if (hasRestarted && connectivity == ConnectivityState.READY) {
      hasRestarted = false;
    }
    if (connectivity == ConnectivityState.READY || connectivity == ConnectivityState.IDLE) {
      connectingSince = null;
    } else if (since == null) {
      connectingSince = now;
    } else if (now - since >= (mayHaveMoved ? CACHED_NAME_NANOS : CONNECT_NANOS)) {
      connectingSince = null;
      hasRestarted = true;
      own.enterIdle(); // Waiting calls move to a new connection.
    }
    if (connectivity == ConnectivityState.TRANSIENT_FAILURE
        && now - reconnectedAt >= RECONNECT_NANOS) {
      reconnectedAt = now;
      own.resetConnectBackoff();
    }
  }

  /** Leaves the application's channel open. */
  void close() {
    lock.lock();
    try {
      isClosed = true;
    } finally {
      lock.unlock();
    }
    if (connect != null) {
      ((ManagedChannel) state.channel()).shutdownNow();
    }
  }
}
