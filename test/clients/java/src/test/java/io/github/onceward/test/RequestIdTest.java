package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.rpc.RequestInfo;
import io.github.onceward.grpc.OnceInterceptor;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** Runs the README's key function, with {@link RequestInfo} as the request. */
class RequestIdTest extends ClientTestBase {
  private static final MethodDescriptor<RequestInfo, RequestInfo> CHARGE =
      MethodDescriptor.<RequestInfo, RequestInfo>newBuilder()
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("Pay/Charge")
          .setRequestMarshaller(ProtoUtils.marshaller(RequestInfo.getDefaultInstance()))
          .setResponseMarshaller(ProtoUtils.marshaller(RequestInfo.getDefaultInstance()))
          .build();

  static String keyOf(RequestInfo request) {
    String id = request.getRequestId();
    return id.isEmpty() ? UUID.randomUUID().toString() : id;
  }

  @Test
  void onlyACallWithARequestIdIsProtected() throws Exception {
    List<String> charges = new CopyOnWriteArrayList<>();
    ServerCalls.UnaryMethod<RequestInfo, RequestInfo> charge =
        (request, observer) -> {
          charges.add(request.getRequestId());
          observer.onNext(request);
          observer.onCompleted();
        };
    var service =
        ServerServiceDefinition.builder("Pay")
            .addMethod(CHARGE, ServerCalls.asyncUnaryCall(charge));
    var guard = OnceInterceptor.builder(CLIENT, headers -> id).method(CHARGE, RequestIdTest::keyOf);
    Server server =
        InProcessServerBuilder.forName(id)
            .addService(service.build())
            .intercept(guard.build())
            .build()
            .start();
    ManagedChannel channel = InProcessChannelBuilder.forName(id).build();
    try {
      for (String requestId : List.of("17", "17", "", "")) {
        RequestInfo request = RequestInfo.newBuilder().setRequestId(requestId).build();
        ClientCalls.blockingUnaryCall(channel, CHARGE, CallOptions.DEFAULT, request);
      }
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
    assertEquals(List.of("17", "", ""), charges);
  }
}
