package io.github.onceward;

import com.onceward.v1.AdvanceRequest;
import com.onceward.v1.AdvanceResponse;
import com.onceward.v1.Ordering;
import com.onceward.v1.ResetRequest;
import com.onceward.v1.ResetResponse;
import com.onceward.v1.SequenceServiceGetRequest;
import com.onceward.v1.SequenceServiceGetResponse;
import com.onceward.v1.SequenceServiceGrpc;
import com.onceward.v1.SequenceServiceGrpc.SequenceServiceBlockingStub;
import com.onceward.v1.SkipRequest;
import com.onceward.v1.SkipResponse;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.util.UUID;
import java.util.function.Function;

/**
 * Reads and moves the streams that ordered calls use. A request without a namespace gets the
 * client's. A failed call throws an {@link OncewardException} whose cause has the gRPC status.
 */
public final class Sequences {
  private final Channel channel;
  private final Settings defaults;

  Sequences(Channel channel, Settings defaults) {
    this.channel = channel;
    this.defaults = defaults;
  }

  /**
   * Moves a stream to a sequence number if the mode allows it. It does not order the writes that
   * follow it: a caller that advanced earlier can still write later, so use {@link
   * CallOptions#newerOnly} for an effect.
   */
  public AdvanceResponse advance(String stream, Ordering.Mode mode, long sequence) {
    if (sequence < 0) {
      throw OncewardNotRunException.refused("sequence must not be negative, but is " + sequence);
    }
    return advance(
        AdvanceRequest.newBuilder().setStream(stream).setMode(mode).setSequence(sequence).build());
  }

  /** Advances with all options. A missing attempt id is generated, so that retries are safe. */
  public AdvanceResponse advance(AdvanceRequest request) {
    AdvanceRequest.Builder full =
        request.toBuilder().setNamespace(namespace(request.getNamespace()));
    if (request.getAttemptId().isEmpty()) {
      full.setAttemptId(UUID.randomUUID().toString());
    }
    return call("Advance", true, stub -> stub.advance(full.build()));
  }

  /** Reads the position of a stream. */
  public SequenceServiceGetResponse get(String stream) {
    return get(SequenceServiceGetRequest.newBuilder().setStream(stream).build());
  }

  /** Reads the position of a stream, which may be in another namespace. */
  public SequenceServiceGetResponse get(SequenceServiceGetRequest request) {
    return call(
        "Get",
        true,
        stub ->
            stub.get(request.toBuilder().setNamespace(namespace(request.getNamespace())).build()));
  }

  /** Sets the position of a stream, forward or back. Not retried: after an error, call get. */
  public ResetResponse reset(ResetRequest request) {
    return call(
        "Reset",
        false,
        stub ->
            stub.reset(
                request.toBuilder().setNamespace(namespace(request.getNamespace())).build()));
  }

  /** Skips sequence numbers that will never arrive. Not retried: after an error, call get. */
  public SkipResponse skip(SkipRequest request) {
    return call(
        "Skip",
        false,
        stub ->
            stub.skip(request.toBuilder().setNamespace(namespace(request.getNamespace())).build()));
  }

  private String namespace(String given) {
    return given.isEmpty() ? defaults.address.getNamespace() : given;
  }

  private <T> T call(String name, boolean isRetried, Function<SequenceServiceBlockingStub, T> rpc) {
    try {
      return Unary.call(
          SequenceServiceGrpc.newBlockingStub(channel),
          defaults.tracedBy(),
          error -> isRetried && Statuses.isRetryableStatus(error),
          rpc);
    } catch (StatusRuntimeException e) {
      throw new OncewardException(name + " failed: " + Statuses.reasonOf(e), e);
    } catch (Caller.LeftException e) {
      throw new OncewardException(name + " was cancelled: " + e.getMessage(), e.getCause());
    }
  }
}
