package io.github.onceward;

import io.grpc.Channel;
import io.grpc.ManagedChannelBuilder;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;

/** The cases of virtual-threads.ci.test.ts. Each needs a JVM with only one carrier thread. */
public final class BusyCarrier {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final Duration LEASE = Duration.ofSeconds(4);

  private BusyCarrier() {}

  public static void main(String[] arguments) throws Exception {
    System.out.println(
        switch (arguments[0]) {
          case "lock" -> leaveBehindVirtualThread();
          case "interrupt" -> lockWhileInterrupted();
          default -> awaitCarrier(arguments[1]);
        });
    System.exit(0);
  }

  /** The network thread frees a slot, while a virtual thread that came before it cannot run. */
  private static String leaveBehindVirtualThread() throws Exception {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    Thread main = Thread.currentThread();
    // The window reads its clock while it holds the lock.
    BeginWindow window =
        new BeginWindow(() -> Thread.currentThread() == main ? 0 : gate.thenApply(v -> 0L).join());
    while (window.join(TIMEOUT, false) == null) {
      // Fill the window.
    }
    awaitParked(Thread.ofPlatform().start(() -> window.join(TIMEOUT, false)), "join");
    awaitParked(Thread.startVirtualThread(() -> window.join(TIMEOUT, false)), "lock");
    occupyCarrier();
    Thread network = Thread.ofPlatform().start(window::leave);
    awaitParked(network, "lock");
    gate.complete(null);
    network.join(TIMEOUT);
    return network.isAlive() ? "blocked" : "left";
  }

  /** The holder of the lock needs the carrier of an interrupted thread that waits for the lock. */
  private static String lockWhileInterrupted() throws Exception {
    PollingLock lock = new PollingLock();
    CompletableFuture<Void> gate = new CompletableFuture<>();
    Runnable holder =
        () -> {
          lock.lock();
          gate.join();
          lock.unlock();
        };
    awaitParked(Thread.startVirtualThread(holder), "join");
    FutureTask<Boolean> waiter =
        new FutureTask<>(() -> {
          Thread.currentThread().interrupt();
          gate.complete(null);
          lock.lock();
          return Thread.interrupted();
        });
    Thread.startVirtualThread(waiter).join(TIMEOUT);
    return waiter.isDone() ? "interrupted: " + waiter.get() : "blocked";
  }

  /** A Begin gets its response, and its thread gets no carrier for longer than the lease. */
  private static String awaitCarrier(String address) throws Exception {
    Executor responses = Executors.newSingleThreadExecutor();
    Channel channel =
        ManagedChannelBuilder.forTarget(address).usePlaintext().executor(responses).build();
    Onceward client = Onceward.builder().channel(channel).leaseTime(LEASE).build();
    client.once("charge", "warm-up", String.class).run(attempt -> "");
    CompletableFuture<Void> gate = new CompletableFuture<>();
    responses.execute(gate::join);
    FutureTask<String> first = new FutureTask<>(charge(client, "first"));
    awaitParked(Thread.startVirtualThread(first), "await");
    AtomicBoolean isBusy = occupyCarrier();
    gate.complete(null);
    Thread.sleep(LEASE.toMillis() * 3 / 2);
    String meanwhile = charge(client, "second").call();
    isBusy.set(false);
    return String.join(" ", meanwhile, first.get(), charge(client, "third").call());
  }

  private static Callable<String> charge(Onceward client, String result) {
    return () -> {
      try {
        return client
            .once("charge", "order-1", String.class)
            .waitAtMost(Duration.ZERO)
            .run(attempt -> result);
      } catch (OncewardNotRunException e) {
        return e.outcome().name();
      }
    };
  }

  /** Keeps the carrier until the returned value is set to false. */
  private static AtomicBoolean occupyCarrier() throws Exception {
    AtomicBoolean isBusy = new AtomicBoolean();
    Thread.startVirtualThread(() -> {
      isBusy.set(true);
      while (isBusy.get()) {
        Thread.onSpinWait();
      }
    });
    while (!isBusy.get()) {
      Thread.sleep(1);
    }
    return isBusy;
  }

  private static void awaitParked(Thread thread, String method) throws InterruptedException {
    while (thread.getState() == Thread.State.RUNNABLE
        || Arrays.stream(thread.getStackTrace())
            .noneMatch(at -> at.getMethodName().equals(method))) {
      Thread.sleep(1);
    }
  }
}
