package io.github.onceward;

import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Connects to a sidecar. */
final class Connection {
  private static final String DEFAULT_ADDRESS = "127.0.0.1:7600";
  private static final long PAUSE_MS = 100;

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
  static ManagedChannel open(String address, Duration timeout) {
    if (address.matches("https?://.*")) {
      String right = address.replaceFirst("^https?://", "").replaceFirst("/+$", "");
      throw new OncewardException(
          "the sidecar uses gRPC: change the address " + address + " to " + right, null);
    }
    ManagedChannel channel;
    try {
      // The sidecar stands beside the service: no proxy is on the way.
      // No callback blocks, so responses are handled on the network thread without a handoff.
      channel =
          Grpc.newChannelBuilder(address, credentials())
              .proxyDetector(target -> null)
              .directExecutor()
              .build();
    } catch (IllegalArgumentException e) {
      throw new OncewardException(
          "the address must be host:port or unix:/path, but is " + address, e);
    }
    try {
      waitForAnswer(channel, timeout);
      return channel;
    } catch (StatusRuntimeException e) {
      channel.shutdownNow();
      throw new OncewardException(
          "cannot reach the sidecar at "
              + address
              + ": start one with `onceward serve`, or set ONCEWARD_ADDRESS: "
              + Statuses.messageOf(e),
          e);
    }
  }

  private static ChannelCredentials credentials() {
    return InsecureChannelCredentials.create();
  }

  /**
   * Returns once anything answers but a broken connection. Whether the sidecar's store is ready is
   * for the calls to find out, which wait for it.
   */
  private static void waitForAnswer(ManagedChannel channel, Duration timeout) {
    long until = System.nanoTime() + timeout.toNanos();
    StatusRuntimeException before = null;
    for (long left = timeout.toNanos(); left > 0; left = until - System.nanoTime()) {
      CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(left, TimeUnit.NANOSECONDS);
      try {
        ClientCalls.blockingUnaryCall(channel, HEALTH, options, new byte[0]);
        return;
      } catch (StatusRuntimeException e) {
        Status.Code code = e.getStatus().getCode();
        if (code == Status.Code.UNAVAILABLE) {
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
      channel.resetConnectBackoff();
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
