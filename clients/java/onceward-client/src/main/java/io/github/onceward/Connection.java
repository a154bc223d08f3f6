package io.github.onceward;

import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Connects to a sidecar. */
final class Connection {
  private static final String DEFAULT_ADDRESS = "127.0.0.1:7600";
  private static final long PAUSE_MS = 100;
  private static final Pattern HTTPS = Pattern.compile("https://([^/?#@]+)/*");

  private Connection() {}

  static String configuredAddress() {
    String address = System.getenv("ONCEWARD_ADDRESS");
    return address == null || address.isEmpty() ? DEFAULT_ADDRESS : address;
  }

  /**
   * Opens a connection, and waits until the sidecar answers.
   *
   * @throws OncewardException if it does not in that time
   */
  static AuthenticatedChannel open(String address, Credentials credentials, Duration timeout) {
    Matcher https = HTTPS.matcher(address);
    boolean isTls = https.matches();
    if (!isTls) {
      checkPlaintext(address, credentials);
    }
    String target = isTls ? "dns:///" + https.group(1) : address; // gRPC's default port is 443.
    AuthenticatedChannel channel =
        new AuthenticatedChannel(
            credentials,
            isTls ? TlsFiles.read(credentials) : null,
            files -> connect(address, target, files));
    try {
      waitForAnswer(channel, timeout);
      return channel;
    } catch (StatusRuntimeException e) {
      channel.close();
      String fix = Statuses.tlsFixFor(e);
      throw new OncewardException(
          "cannot reach the sidecar at %s: %s: %s"
              .formatted(
                  address,
                  fix == null ? "start one with `onceward serve`, or set ONCEWARD_ADDRESS" : fix,
                  Statuses.messageOf(e)),
          e);
    }
  }

  private static void checkPlaintext(String address, Credentials credentials) {
    if (address.startsWith("https://")) {
      throw invalid(address, null);
    }
    if (address.startsWith("http://")) {
      String right = address.replaceFirst("^http://", "").replaceFirst("/+$", "");
      throw new OncewardException(
          "the sidecar uses gRPC: change the address " + address + " to " + right, null);
    }
    if (address.startsWith("unix:")) {
      return;
    }
    if (credentials.hasTlsFiles()) {
      throw new OncewardException(
          "a CA or client certificate is set, but the address does not use TLS: change it to https://"
              + address,
          null);
    }
    if (credentials.hasToken() && !credentials.plaintext && !BearerToken.isLoopback(address)) {
      throw new OncewardException(BearerToken.plaintextError(address), null);
    }
  }

  private static ManagedChannel connect(String address, String target, TlsFiles files) {
    ChannelCredentials security =
        files == null ? InsecureChannelCredentials.create() : files.toChannelCredentials();
    try {
      // The sidecar stands beside the service: no proxy is on the way.
      // No callback blocks, so responses are handled on the network thread without a handoff.
      ManagedChannelBuilder<?> builder =
          Grpc.newChannelBuilder(target, security).proxyDetector(proxied -> null).directExecutor();
      // Pings detect a host that has vanished. TCP alone takes 16 minutes.
      builder.keepAliveTime(20, TimeUnit.SECONDS).keepAliveTimeout(5, TimeUnit.SECONDS);
      if (target.startsWith("unix:")) {
        builder.overrideAuthority("localhost"); // gRPC would send the path, which HTTP/2 forbids.
      }
      return builder.build();
    } catch (IllegalArgumentException e) {
      throw invalid(address, e);
    }
  }

  private static OncewardException invalid(String address, Exception cause) {
    return new OncewardException(
        "the address must be host:port, https://host:port or unix:/path, but is " + address, cause);
  }

  /**
   * Returns once anything answers but a broken connection. Whether the sidecar's store is ready is
   * for the calls to find out, which wait for it.
   */
  private static void waitForAnswer(AuthenticatedChannel channel, Duration timeout) {
    long until = System.nanoTime() + timeout.toNanos();
    StatusRuntimeException before = null;
    for (long left = timeout.toNanos(); left > 0; left = until - System.nanoTime()) {
      CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(left, TimeUnit.NANOSECONDS);
      try {
        ClientCalls.blockingUnaryCall(channel, HEALTH, options, new byte[0]);
        return;
      } catch (StatusRuntimeException e) {
        Status.Code code = e.getStatus().getCode();
        if (Statuses.tlsFixFor(e) != null) {
          throw e; // Waiting does not help.
        } else if (code == Status.Code.UNAVAILABLE) {
          before = e;
        } else if (code != Status.Code.DEADLINE_EXCEEDED) {
          return;
        } else if (before == null) {
          before = e; // An earlier one says more than that the time is over.
        }
      }
      if (!pause()) {
        break;
      }
    }
    if (before != null) {
      throw before;
    }
  }

  private static boolean pause() {
    try {
      Thread.sleep(PAUSE_MS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /**
   * A call of gRPC's health service, whose answer does not matter: its messages are left as bytes.
   */
  private static final MethodDescriptor<byte[], byte[]> HEALTH =
      MethodDescriptor.newBuilder(new Bytes(), new Bytes())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("grpc.health.v1.Health/Check")
          .build();

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] value) {
      return new ByteArrayInputStream(value);
    }

    @Override
    public byte[] parse(InputStream stream) {
      return new byte[0];
    }
  }
}
