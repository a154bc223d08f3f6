package shop;

import static java.util.concurrent.TimeUnit.SECONDS;

import jakarta.annotation.PreDestroy;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.stereotype.Component;
import shop.Orders.Order;

/** Advances the orders that are due. Every replica sweeps. */
@Component
class Sweep {
  private static final Logger LOG = LoggerFactory.getLogger(Sweep.class);
  private static final int WORKERS = 4; // A crash can hold one mail per worker.

  private final ScheduledExecutorService workers = Executors.newScheduledThreadPool(WORKERS);
  private final Orders orders;
  private final Steps steps;

  Sweep(Orders orders, Steps steps) {
    this.orders = orders;
    this.steps = steps;
  }

  @EventListener(ApplicationReadyEvent.class)
  void startSweeping() {
    for (int worker = 0; worker < WORKERS; worker++) {
      workers.scheduleWithFixedDelay(this::sweep, 0, 1, SECONDS);
    }
  }

  private void sweep() {
    try {
      Optional<Order> due;
      while (!workers.isShutdown() && (due = orders.takeDue()).isPresent()) {
        steps.advance(due.get());
      }
    } catch (RuntimeException error) {
      LOG.warn("the sweep failed: {}", error.toString());
    }
  }

  /** A worker finishes its step before it stops, because an interrupted mail would be held. */
  @EventListener(ContextClosedEvent.class)
  void stopSweeping() {
    workers.shutdown();
  }

  /** Spring closes the client and the database after this. */
  @PreDestroy
  void awaitWorkers() throws InterruptedException {
    workers.awaitTermination(20, SECONDS);
  }
}
