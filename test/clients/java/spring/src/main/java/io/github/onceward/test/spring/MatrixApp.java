package io.github.onceward.test.spring;

import com.google.gson.Gson;
import io.github.onceward.Fate;
import io.github.onceward.Onceward;
import io.github.onceward.spring.KeyScope;
import io.github.onceward.spring.Once;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** The application of the fault matrix: Spring Boot with JPA. */
@EnableAutoConfiguration
@Import({MatrixApp.Ledger.class, MatrixApp.Endpoints.class})
public class MatrixApp {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  public static void main(String[] arguments) {
    SpringApplication application = new SpringApplication(MatrixApp.class);
    application.setDefaultProperties(
        Map.of(
            "server.address", "127.0.0.1",
            "server.port", 0,
            "spring.datasource.url",
                "jdbc:postgresql://${PGHOST}:${PGPORT}/${PGDATABASE}?user=${PGUSER}",
            "spring.datasource.hikari.maximum-pool-size", 24,
            "onceward.filter.repeatable-paths", "/payments"));
    var context = application.run(arguments);
    context.getBean(JdbcTemplate.class).execute(Onceward.SCHEMA);
    System.out.println("listening " + context.getEnvironment().getProperty("local.server.port"));
  }

  @Bean
  SecurityFilterChain security(HttpSecurity http) throws Exception {
    return http.csrf(csrf -> csrf.disable()).build();
  }

  @Bean
  KeyScope user() {
    return request -> request.getHeader("X-User");
  }

  private static HttpResponse<String> call(String method, String path, Duration timeout) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(System.getenv("MATRIX_URL") + path))
            .method(method, HttpRequest.BodyPublishers.noBody())
            .timeout(timeout)
            .build();
    return HTTP.sendAsync(request, HttpResponse.BodyHandlers.ofString()).join();
  }

  private static String bodyOf(HttpResponse<String> response) {
    if (response.statusCode() != 200) {
      throw new IllegalStateException(response.toString());
    }
    return response.body();
  }

  private static void step(String name, Order order) {
    bodyOf(call("POST", "/step/" + name + "/" + order.ref(), Duration.ofMinutes(5)));
  }

  static class Ledger {
    private final Payments payments;

    Ledger(Payments payments) {
      this.payments = payments;
    }

    @Once(inTx = true)
    public Receipt oncePerRequest(Order order) {
      return write(order);
    }

    @Once(operation = "charge", key = "#order.ref", inTx = true)
    public Receipt oncePerOrder(Order order) {
      return write(order);
    }

    @Transactional
    public Receipt write(Order order) {
      step("before-write", order);
      Payment payment = payments.save(new Payment(order));
      step("after-write", order);
      return new Receipt(payment.getId());
    }
  }

  @RestController
  static class Endpoints {
    private final Ledger ledger;
    private final Onceward onceward;

    Endpoints(Ledger ledger, Onceward onceward) {
      this.ledger = ledger;
      this.onceward = onceward;
    }

    @PostMapping("/payments")
    public Receipt payments(@RequestBody Order order) {
      return afterOnce(order, ledger.oncePerRequest(order));
    }

    @PostMapping("/nested")
    @Transactional
    public Receipt nested(@RequestBody Order order) {
      return afterOnce(order, ledger.oncePerOrder(order));
    }

    @PostMapping("/control")
    public Receipt control(@RequestBody Order order) {
      return afterOnce(order, ledger.write(order));
    }

    @PostMapping("/provider")
    public Receipt provider(@RequestBody Order order) {
      String path = "/provider/" + order.ref();
      return onceward
          .once("provider", order.ref(), Receipt.class)
          .ask(attempt -> {
            HttpResponse<String> found = call("GET", path, Duration.ofMinutes(1));
            return found.statusCode() == 404 ? Fate.notHappened() : Fate.happened(receiptOf(found));
          })
          .run(attempt -> receiptOf(call("POST", path, Duration.ofSeconds(1))));
    }

    private static Receipt receiptOf(HttpResponse<String> response) {
      return new Gson().fromJson(bodyOf(response), Receipt.class);
    }

    private static Receipt afterOnce(Order order, Receipt receipt) {
      step("after-once", order);
      return receipt;
    }
  }
}
