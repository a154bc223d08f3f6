package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.protobuf.Any;
import com.google.protobuf.StringValue;
import com.google.rpc.RetryInfo;
import io.github.onceward.Onceward;
import io.github.onceward.grpc.GuardedMethod;
import io.github.onceward.grpc.OnceInterceptor;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;

/** Makes a call of a method behind the interceptor, as a scenario asks. */
final class GrpcCall {
  static final MethodDescriptor<StringValue, StringValue> CHARGE =
      MethodDescriptor.<StringValue, StringValue>newBuilder()
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("conformance.Charges/Charge")
          .setRequestMarshaller(ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .setResponseMarshaller(ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .build();
  private static final Metadata.Key<String> REPLAYED =
      Metadata.Key.of("idempotent-replayed", Metadata.ASCII_STRING_MARSHALLER);

  private GrpcCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) throws Exception {
    result.addProperty("handler_runs", 0);
    ServerServiceDefinition charges =
        ServerServiceDefinition.builder("conformance.Charges")
            .addMethod(
                CHARGE,
                ServerCalls.asyncUnaryCall((request, observer) ->
                    charge(call.getAsJsonObject("handler"), observer, result)))
            .build();
    GuardedMethod.Ambiguous ambiguous =
        GuardedMethod.Ambiguous.valueOf(textOf(call, "ambiguous").toUpperCase(Locale.ROOT));
    GuardedMethod<StringValue> guarded =
        new GuardedMethod<>(
            StringValue::getValue,
            ambiguous,
            (once, request) -> {
              if (call.has("wait_ms")) {
                once.waitAtMost(Duration.ofMillis(call.get("wait_ms").getAsLong()));
              }
              if (call.has("repeatable")) {
                once.repeatable();
              }
            },
            call.has("retry_on")
                ? Set.of(new Gson().fromJson(call.get("retry_on"), Status.Code[].class))
                : Set.of());
    OnceInterceptor guard =
        OnceInterceptor.builder(client, headers -> textOf(call, "scope"))
            .method(CHARGE, guarded)
            .build();
    String name = InProcessServerBuilder.generateName();
    Server server =
        InProcessServerBuilder.forName(name)
            .addService(ServerInterceptors.intercept(charges, guard))
            .build()
            .start();
    ManagedChannel channel = InProcessChannelBuilder.forName(name).build();
    try {
      ask(channel, textOf(call, "key"), result);
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  private static void charge(
      JsonObject script, StreamObserver<StringValue> observer, JsonObject result) {
    result.addProperty("handler_runs", result.get("handler_runs").getAsInt() + 1);
    if (script.has("status")) {
      Status status = Status.Code.valueOf(textOf(script, "status")).toStatus();
      observer.onError(status.withDescription(textOf(script, "text")).asRuntimeException());
      return;
    }
    observer.onNext(StringValue.of(textOf(script, "returns")));
    observer.onCompleted();
  }

  private static void ask(ManagedChannel channel, String key, JsonObject result) throws Exception {
    AtomicReference<Metadata> headers = new AtomicReference<>();
    AtomicReference<Metadata> trailers = new AtomicReference<>();
    io.grpc.Channel noting =
        ClientInterceptors.intercept(
            channel, MetadataUtils.newCaptureMetadataInterceptor(headers, trailers));
    Status status = Status.OK;
    try {
      StringValue answer =
          ClientCalls.blockingUnaryCall(noting, CHARGE, CallOptions.DEFAULT, StringValue.of(key));
      result.addProperty("returns", answer.getValue());
    } catch (StatusRuntimeException e) {
      status = e.getStatus();
      for (Any detail : StatusProto.fromThrowable(e).getDetailsList()) {
        com.google.protobuf.Duration delay = detail.unpack(RetryInfo.class).getRetryDelay();
        result.addProperty(
            "retry_after_ms", delay.getSeconds() * 1000 + delay.getNanos() / 1_000_000);
      }
    }
    result.addProperty("code", status.getCode().name());
    result.addProperty("text", status.getDescription());
    result.addProperty("replayed", headers.get() != null && headers.get().containsKey(REPLAYED));
  }
}
