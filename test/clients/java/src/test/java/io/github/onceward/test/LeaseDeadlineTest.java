package io.github.onceward.test;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.onceward.v1.LeaseServiceGrpc;
import io.github.onceward.Lease;
import io.github.onceward.Onceward;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** A lease's validity counts from the request, however long the response takes. */
class LeaseDeadlineTest extends ClientTestBase {
  private static final Duration TTL = Duration.ofSeconds(1);

  private final ManagedChannel channel =
      ManagedChannelBuilder.forTarget(System.getenv("ONCEWARD_ADDRESS")).usePlaintext().build();
  private final CountDownLatch deliveredOrLost = new CountDownLatch(1);

  /** Holds the response of one RPC until the lease that it grants has expired in the store. */
  private ClientInterceptor delaying(MethodDescriptor<?, ?> slow) {
    return new ClientInterceptor() {
      @Override
      public <Q, R> ClientCall<Q, R> interceptCall(
          MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
          @Override
          public void start(Listener<R> listener, Metadata headers) {
            super.start(method == slow ? delayed(listener) : listener, headers);
          }
        };
      }
    };
  }

  private <R> ClientCall.Listener<R> delayed(ClientCall.Listener<R> listener) {
    return new SimpleForwardingClientCallListener<>(listener) {
      @Override
      public void onMessage(R response) {
        new CompletableFuture<>().completeOnTimeout(null, TTL.toMillis(), MILLISECONDS).join();
        super.onMessage(response);
        deliveredOrLost.countDown();
      }
    };
  }

  private void expectLostAfterSlow(MethodDescriptor<?, ?> rpc) throws InterruptedException {
    Channel slow = ClientInterceptors.intercept(channel, delaying(rpc));
    try (Onceward client = Onceward.builder().channel(slow).build();
        Lease lease = client.lease(id).ttl(TTL).waitAtMost(Duration.ZERO).acquire()) {
      lease.whenLost(deliveredOrLost::countDown);
      deliveredOrLost.await();
      assertTrue(lease.isLost());
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void aLeaseThatExpiredDuringTheResponseToAcquireIsLost() throws InterruptedException {
    expectLostAfterSlow(LeaseServiceGrpc.getAcquireMethod());
  }

  @Test
  void aLeaseThatExpiredDuringTheResponseToRenewIsLost() throws InterruptedException {
    expectLostAfterSlow(LeaseServiceGrpc.getRenewMethod());
  }
}
