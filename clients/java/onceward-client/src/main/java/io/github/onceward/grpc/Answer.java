package io.github.onceward.grpc;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.rpc.RetryInfo;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Result;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Map;

/** All that a unary call answers. */
record Answer<A>(Metadata headers, A message, Status status, Metadata trailers) {
  private static final String CONTENT_TYPE = "application/protobuf";

  /** What the full name of the stored message is called in the metadata of a result. */
  private static final String TYPE = "message";

  private static final String STATUS_TYPE = com.google.rpc.Status.getDescriptor().getFullName();
  private static final Metadata.Key<String> REPLAYED =
      Metadata.Key.of("idempotent-replayed", Metadata.ASCII_STRING_MARSHALLER);

  static <A> Answer<A> of(Status status) {
    return new Answer<>(new Metadata(), null, status, new Metadata());
  }

  /** Says why there is no answer. */
  static <A> Answer<A> refusal(OncewardNotRunException notRun) {
    Status.Code code =
        switch (notRun.outcome()) {
          case MISMATCH -> Status.Code.INVALID_ARGUMENT;
          case IN_PROGRESS, BACKING_OFF -> Status.Code.ABORTED;
          case REFUSED -> Status.Code.INTERNAL;
          case NO_ANSWER -> Status.Code.UNAVAILABLE;
          default -> Status.Code.FAILED_PRECONDITION;
        };
    com.google.rpc.Status.Builder status =
        com.google.rpc.Status.newBuilder().setCode(code.value()).setMessage(notRun.getMessage());
    Duration retry = notRun.retryAfter();
    if (!retry.isZero()) {
      com.google.protobuf.Duration.Builder delay =
          com.google.protobuf.Duration.newBuilder()
              .setSeconds(retry.toSeconds())
              .setNanos(retry.getNano());
      status.addDetails(Any.pack(RetryInfo.newBuilder().setRetryDelay(delay).build()));
    }
    return failure(status.build(), new Metadata());
  }

  private static <A> Answer<A> failure(com.google.rpc.Status status, Metadata headers) {
    StatusRuntimeException error = StatusProto.toStatusRuntimeException(status);
    return new Answer<>(headers, null, error.getStatus(), error.getTrailers());
  }

  /** What a handler answered before. */
  static <A> Answer<A> replay(Result stored, MethodDescriptor<?, A> method) {
    String type = stored.metadata().get(TYPE);
    Metadata headers = new Metadata();
    headers.put(REPLAYED, "true");
    if (type == null) {
      return of(
          Status.FAILED_PRECONDITION.withDescription(
              "the call was already executed, but its response was not stored"));
    } else if (!type.equals(STATUS_TYPE)) {
      A message = method.parseResponse(new ByteArrayInputStream(stored.body()));
      return new Answer<>(headers, message, Status.OK, new Metadata());
    }
    try {
      return failure(com.google.rpc.Status.parseFrom(stored.body()), headers);
    } catch (InvalidProtocolBufferException e) {
      return of(
          Status.FAILED_PRECONDITION.withDescription(
              "the call already failed, and its stored error cannot be decoded"));
    }
  }

  /** What is stored. */
  Result toResult(MethodDescriptor<?, A> method) {
    if (!status.isOk()) {
      com.google.rpc.Status failure = StatusProto.fromStatusAndTrailers(status, trailers);
      return new Result(failure.toByteArray(), CONTENT_TYPE, Map.of(TYPE, STATUS_TYPE));
    }
    String type =
        message instanceof Message protobuf ? protobuf.getDescriptorForType().getFullName() : "";
    try (InputStream body = method.streamResponse(message)) {
      return new Result(body.readAllBytes(), CONTENT_TYPE, Map.of(TYPE, type));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void send(ServerCall<?, A> call) {
    if (message != null || headers.containsKey(REPLAYED)) {
      call.sendHeaders(headers);
    }
    if (message != null) {
      call.sendMessage(message);
    }
    call.close(status, trailers);
  }
}
