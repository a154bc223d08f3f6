package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.onceward.v1.SessionRequest;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.MethodDescriptor;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Something goes wrong while a request is handed to gRPC. */
class SendingTest extends ClientTestBase {
  private final ManagedChannel channel =
      ManagedChannelBuilder.forTarget(System.getenv("ONCEWARD_ADDRESS")).usePlaintext().build();
  private final Onceward client =
      Onceward.builder().channel(ClientInterceptors.intercept(channel, new Sending())).build();
  private final AtomicInteger effects = new AtomicInteger();
  private volatile Consumer<SessionRequest> beforeSend = request -> {};

  private final class Sending implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(
        MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void sendMessage(Q message) {
          beforeSend.accept((SessionRequest) message);
          super.sendMessage(message);
        }
      };
    }
  }

  @AfterEach
  void close() {
    beforeSend = request -> {};
    client.close();
    channel.shutdownNow();
  }

  private String charge(String key) {
    return client.once(id, key, String.class).run(attempt -> "r" + effects.incrementAndGet());
  }

  private void expectRetriesAfter(Runnable fault) {
    for (int order = 1; order <= 3; order++) {
      Set<SessionRequest.CallCase> failed = ConcurrentHashMap.newKeySet();
      beforeSend =
          request -> {
            if (failed.add(request.getCallCase())) {
              fault.run();
            }
          };
      assertEquals("r" + order, charge("order-" + order));
      assertEquals("r" + order, charge("order-" + order));
      assertEquals(2, failed.size(), "a Begin and a Complete");
    }
  }

  @Test
  void retriesAfterAnException() {
    expectRetriesAfter(() -> {
      throw new IllegalStateException("expected");
    });
  }

  @Test
  void retriesAfterAnError() {
    expectRetriesAfter(() -> {
      throw new StackOverflowError("expected");
    });
  }

  @Test
  void reportsTheCauseIfEverySendFails() {
    beforeSend =
        request -> {
          throw new IllegalStateException("a broken interceptor");
        };
    OncewardNotRunException thrown =
        assertThrows(OncewardNotRunException.class, () -> charge("order"));
    StringWriter trace = new StringWriter();
    thrown.printStackTrace(new PrintWriter(trace));
    assertEquals(Outcome.NO_ANSWER, thrown.outcome());
    expectText("a broken interceptor", trace);
    assertEquals(0, effects.get());
  }

  @Test
  void reportsNoAnswerIfTheClientClosesMeanwhile() {
    charge("opens the stream");
    beforeSend = request -> client.close();
    notRun(Outcome.NO_ANSWER, () -> charge("order"));
    assertEquals(1, effects.get());
  }
}
