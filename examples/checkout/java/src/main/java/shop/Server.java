package shop;

import static java.util.concurrent.TimeUnit.SECONDS;

import jakarta.annotation.PreDestroy;
import java.net.URI;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.http.ResponseEntity;
import org.springframework.http.converter.HttpMessageNotReadableException;
import org.springframework.web.HttpMediaTypeNotSupportedException;
import org.springframework.web.bind.MissingRequestHeaderException;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;
import shop.Orders.Order;
import shop.Orders.Purchase;

/** A checkout that finishes even if this process is killed and the customer never retries. */
@SpringBootApplication
@RestController
class Server {
  private static final Logger LOG = LoggerFactory.getLogger(Server.class);
  private static final Map<String, Integer> HTTP_STATUS =
      Map.of("paid", 201, "pending", 202, "declined", 402, "sold_out", 409);
  private static final int WORKERS = 4; // A crash can hold one mail per worker.

  private final ScheduledExecutorService workers = Executors.newScheduledThreadPool(WORKERS);
  private final Orders orders;
  private final Effects effects;

  Server(Orders orders, Effects effects) {
    this.orders = orders;
    this.effects = effects;
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Server.class, arguments);
  }

  @PostMapping("/orders")
  ResponseEntity<Map<String, String>> checkOut(
      @RequestHeader("Customer") String customer, // A real shop takes this from its session.
      @RequestHeader("Idempotency-Key") String key,
      @RequestBody Purchase purchase) {
    boolean hasTexts =
        Stream.of(customer, key, purchase.sku(), purchase.paymentMethod())
            .allMatch(text -> text != null && text.matches("[ -~]{1,255}"));
    if (!hasTexts || purchase.quantity() < 1 || purchase.quantity() > 100) {
      return rejectInvalid();
    }

    orders.reserve(customer, key, purchase).ifPresent(this::advance);

    Order order = orders.find(customer, key).orElse(null);
    if (order == null) {
      return reject("no such product");
    }
    if (!order.purchase().equals(purchase)) {
      return reject("the key belongs to another order");
    }
    return ResponseEntity.status(HTTP_STATUS.get(order.status()))
        .body(Map.of("id", order.id(), "status", order.status()));
  }

  @ExceptionHandler({
    HttpMediaTypeNotSupportedException.class,
    HttpMessageNotReadableException.class,
    MissingRequestHeaderException.class
  })
  ResponseEntity<Map<String, String>> rejectInvalid() {
    return reject(
        "send the headers Customer and Idempotency-Key,"
            + " and a sku, a payment_method and a quantity of 1 to 100");
  }

  private static ResponseEntity<Map<String, String>> reject(String detail) {
    return ResponseEntity.status(422).body(Map.of("detail", detail));
  }

  /**
   * Takes the order's next step. The row changes only after {@code once} has returned, so any
   * failure leaves it due.
   */
  private void advance(Order order) {
    try {
      if (order.status().equals("pending")) {
        String payment = effects.charge(order);
        if (payment.equals(Effects.DECLINED)) {
          orders.decline(order);
        } else {
          orders.confirm(order, payment);
        }
      } else if (order.status().equals("paid")) {
        effects.sendReceipt(order);
        orders.finish(order);
      }
    } catch (Exception error) {
      LOG.warn("order {} is left for the sweep: {}", order.id(), error.toString());
    }
  }

  /** Every replica sweeps. */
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
        advance(due.get());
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

  /** JDBC does not accept {@code postgres://user:password@host/database}. */
  @Bean
  static DataSource dataSource(@Value("${DATABASE_URL}") URI url) {
    String[] login = Objects.requireNonNullElse(url.getUserInfo(), "").split(":", 2);
    return DataSourceBuilder.create()
        .url(url.toString().replaceFirst("^\\w+://([^/]*@)?", "jdbc:postgresql://"))
        .username(login[0])
        .password(login.length > 1 ? login[1] : null)
        .build();
  }
}
