package io.github.onceward.test;

import io.github.onceward.Onceward;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;

/**
 * With a released client, stores the records and rows of a recording. With the current client,
 * retries the same calls on that recording. The argument names the run.
 */
public final class Upgrade {
  private static final Date PAID_AT = new Date(1_767_225_600_000L);

  sealed interface Payment {}

  record Paid(String by, Date at) implements Payment {}

  record Declined(String by, String reason) implements Payment {}

  private Upgrade() {}

  public static void main(String[] arguments) throws Exception {
    String run = arguments[0];
    try (Onceward client =
        Onceward.builder().repeatable().leaseTime(Duration.ofSeconds(1)).build()) {
      Object request =
          Map.of(
              "tags",
              new LinkedHashSet<>(List.of("b", "a")),
              "amount",
              BigDecimal.TEN,
              "at",
              PAID_AT);
      print(
          "result",
          client
              .once("upgrade", "result", Paid.class)
              .fingerprint(request)
              .run(attempt -> new Paid(run, PAID_AT)));
      System.out.println(
          client
              .once("upgrade", "sealed", Payment.class)
              .run(attempt -> new Declined(run, "expired")));
      crashAfterCommit(client, run);
      postForm(client, run);
    }
  }

  private static void print(String name, Paid paid) {
    System.out.println(name + " " + paid.by() + " " + paid.at().toInstant());
  }

  private static void crashAfterCommit(Onceward client, String run) throws SQLException {
    try (var tx = DriverManager.getConnection(System.getenv("TEST_DATABASES").split(" ")[0]);
        Statement statement = tx.createStatement()) {
      statement.execute(Onceward.SCHEMA);
      tx.setAutoCommit(false);
      client
          .once("upgrade", "row", Void.class)
          .run(attempt -> {
            print("row", attempt.onceIn(tx, Paid.class, ignored -> new Paid(run, PAID_AT)));
            tx.commit();
            throw new CancellationException();
          });
    } catch (CancellationException expected) {
      // Only the row has the result.
    }
  }

  private static void postForm(Onceward client, String run) throws Exception {
    Filter security =
        (request, response, chain) -> {
          request.getParameter("_csrf");
          ((HttpServletResponse) response).setHeader("Access-Control-Allow-Origin", "*");
          chain.doFilter(request, response);
        };
    HttpServlet servlet =
        new HttpServlet() {
          private static final long serialVersionUID = 1;

          @Override
          protected void doPost(HttpServletRequest request, HttpServletResponse response)
              throws IOException {
            response.getWriter().print(run);
          }
        };
    try (ServletServer server =
        new ServletServer(
            servlet, security, IdempotencyKeyFilter.builder(client, request -> "u1").build())) {
      for (String type : List.of("application/x-www-form-urlencoded", "text/plain")) {
        HttpRequest request =
            HttpRequest.newBuilder(URI.create(server.address()))
                .headers("Content-Type", type, "Idempotency-Key", type)
                .POST(HttpRequest.BodyPublishers.ofString("cents=1&_csrf=a"))
                .build();
        HttpResponse<String> response =
            HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
        System.out.println(
            type
                + " "
                + response.body()
                + " "
                + response.headers().allValues("Access-Control-Allow-Origin"));
      }
    }
  }
}
