package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.Once;
import io.github.onceward.RetryableException;
import io.github.onceward.TxWork;
import io.github.onceward.servlet.Ambiguous;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The filter on Jetty: request bodies, other filters and asynchronous servlets. */
class FilterTest extends ClientTestBase {
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  private final AtomicInteger runs = new AtomicInteger();
  private final Filter filter =
      IdempotencyKeyFilter.builder(CLIENT, request -> id).bodyMemory(10 << 20).build();
  private ServletServer server;

  private void start(ServletTest.Service service, Filter... filters) throws Exception {
    server = new ServletServer(ServletTest.counting(runs, service), filters);
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private String post(String path, String key, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.address() + path))
            .header("Idempotency-Key", key)
            .POST(HttpRequest.BodyPublishers.ofString(body))
            .build();
    HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  private static void paid(HttpServletRequest request, HttpServletResponse response)
      throws IOException {
    response.getWriter().print("paid");
  }

  @Test
  void aResponseAfterAFailedTransactionIsNotStoredEvenIfAmbiguousOnesAre() throws Exception {
    Filter storing =
        IdempotencyKeyFilter.builder(CLIENT, request -> id)
            .onAmbiguous(Ambiguous.STORE)
            .options(Once::repeatable)
            .build();
    start(
        (request, response) -> {
          if (Attempt.current().number() == 1) {
            Attempt.current().transactionFailed();
            response.setStatus(423);
          } else {
            paid(request, response);
          }
        },
        storing);
    assertEquals(List.of("423 ", "200 paid"), List.of(post("/", "k", ""), post("/", "k", "")));
  }

  /** The status of a retry, and how often the servlet ran. */
  private String retryOf(String key) throws Exception {
    runs.set(0);
    post("/", key, "");
    Thread.sleep(5); // A released key has a backoff of 1 ms.
    return post("/", key, "").substring(0, 3) + " after " + runs.get();
  }

  @Test
  void aSuccessIsNotSentIfItsRunningTransactionFails() throws Exception {
    CompletableFuture<Void> started = new CompletableFuture<>();
    TxWork<InterruptedException> failing =
        tx -> {
          started.complete(null);
          Thread.sleep(300);
          throw new IllegalStateException("broken");
        };
    start(
        (request, response) -> {
          Attempt attempt = Attempt.current();
          CompletableFuture.runAsync(() -> attempt.inTx(Servers.databases().get(0), failing));
          started.join();
          paid(request, response);
        },
        IdempotencyKeyFilter.builder(CLIENT, request -> id)
            .options(once -> once.waitAtMost(Duration.ZERO))
            .build());
    assertEquals("500", post("/", "k", "").substring(0, 3));
    assertEquals("409", post("/", "k", "").substring(0, 3));
  }

  /** Has the methods of the exceptions of Spring's RestClient. */
  static final class ReceivedException extends RuntimeException {
    private static final long serialVersionUID = 1;
    private final int status;

    ReceivedException(int status) {
      this.status = status;
    }

    public int getStatusCode() {
      return status;
    }

    public List<String> getResponseHeaders() {
      return List.of();
    }
  }

  /** An application's own error. */
  static final class ApiException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public int getStatusCode() {
      return 422;
    }

    public String getRequestId() {
      return "trace-1";
    }
  }

  @ParameterizedTest
  @CsvSource({
    "429, retryable, 429 after 2",
    "503, retryable, 503 after 2",
    "201, retryable, 201 after 1",
    "429, fatal, 429 after 1",
    "502, fatal, 502 after 1",
    "429, inner, 409 after 1",
    "429, plain, 409 after 1",
    "402, plain, 402 after 1",
    "401, plain, 409 after 1",
    "425, plain, 425 after 2",
    "503, plain, 503 after 2",
    "425, inner, 409 after 1",
    "425, fatal, 425 after 1",
    "425, received, 409 after 1",
    "400, received, 409 after 1",
    "402, received, 402 after 1",
    "400, plain, 400 after 1",
    "400, inner, 400 after 1",
    "404, own with cause, 404 after 1",
    "425, own with cause, 409 after 1",
    "503, own with cause, 409 after 1",
    "422, own with id, 422 after 1",
    "400, wrapped, 409 after 1",
    "423, conflict, 409 after 1",
    "423, constraint, 423 after 1"
  })
  void setErrorMarksOneResponse(int status, String kind, String retry) throws Exception {
    Exception error =
        switch (kind) {
          case "retryable" -> new RetryableException("busy");
          case "fatal" -> new FatalException("declined");
          case "received" -> new IllegalStateException(new ReceivedException(status));
          case "wrapped" ->
              new ServletException(new CompletionException(new ReceivedException(status)));
          case "own with cause" -> new NoSuchElementException(new ReceivedException(status));
          case "own with id" -> new ApiException();
          case "conflict" -> new SQLException("could not serialize", "40001");
          case "constraint" -> new SQLException("duplicate key", "23505");
          case "plain" -> new IOException("the provider failed");
          default ->
              assertThrows(
                  FatalException.class,
                  () ->
                      once()
                          .run(attempt -> {
                            throw new FatalException("no such address");
                          }));
        };
    start(
        (request, response) -> {
          IdempotencyKeyFilter.setError(request, error);
          response.setStatus(status);
        },
        IdempotencyKeyFilter.builder(CLIENT, request -> id).retryOn(425, 503).build());
    assertEquals(retry, retryOf("k"));
    assertEquals(List.of(), warnings);
  }

  /** Sends the beginning of a body, and returns the head of the response. */
  private String sendPart(boolean closes) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", URI.create(server.address()).getPort())) {
      socket
          .getOutputStream()
          .write(
              "POST / HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\nContent-Length: 4\r\n\r\nab"
                  .getBytes(StandardCharsets.UTF_8));
      if (closes) {
        socket.shutdownOutput();
      }
      return new BufferedReader(
              new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8))
          .lines()
          .takeWhile(line -> !line.isEmpty())
          .toList()
          .toString();
    }
  }

  @Test
  void aShortBodyDoesNotUseTheKey() throws Exception {
    start(FilterTest::paid, filter);
    expectText("HTTP/1.1 400", sendPart(true));
    assertEquals("200 paid", post("/", "k", "abcd"));
  }

  @Test
  void aRetryableExceptionWithoutAPauseLetsTheRetryRunImmediately() throws Exception {
    start(
        (request, response) -> {
          if (runs.get() <= 3) {
            throw new RetryableException("busy");
          }
          paid(request, response);
        },
        filter);
    for (String expected : List.of("500 ", "500 ", "500 ", "200 paid")) {
      expectText(expected, post("/", "k", "").replaceAll("(?s)<.*", ""));
      Thread.sleep(3); // Past the shortest backoff.
    }
  }

  @Test
  void aStalledBodyTimesOut() throws Exception {
    start(FilterTest::paid, filter);
    post("/", "loads the classes", "");
    server.readTimeout(Duration.ofSeconds(3));
    expectText("HTTP/1.1 408", sendPart(false));
  }

  @Test
  void bodiesShareAMemoryLimit() throws Exception {
    CountDownLatch released = new CountDownLatch(2);
    Filter outer =
        (request, response, chain) -> {
          chain.doFilter(request, response);
          released.countDown();
        };
    start(
        (request, response) ->
            response.getWriter().print(runs.get() == 1 ? sendPart(false) : "paid"),
        outer,
        filter);
    String body = "x".repeat(10 << 20);
    String rejected = post("/", "first", body);
    expectText("HTTP/1.1 503", rejected);
    expectText("Retry-After: 1", rejected);
    released.await();
    assertEquals("200 paid", post("/", "k", body));
  }

  @Test
  void aRequestThatIsAlreadyGuardedPasses() throws Exception {
    start(FilterTest::paid, filter, IdempotencyKeyFilter.builder(CLIENT, request -> id).build());
    assertEquals("200 paid", post("/", "k", ""));
    assertEquals("200 paid", post("/", "k", ""));
    assertEquals(1, runs.get());
  }

  @Test
  void aConsumedBodyRunsOnceAndIsNeverReplayed() throws Exception {
    Filter logging =
        (request, response, chain) -> {
          request.getInputStream().readAllBytes();
          chain.doFilter(request, response);
        };
    start(FilterTest::paid, logging, filter);
    assertEquals("200 paid", post("/", "k", "1"));
    expectText("409 ", post("/", "k", "999"));
    expectText("consumed the request body", warnings);
    assertEquals(1, runs.get());
  }

  @Test
  void anAsynchronousResponseIsReplayed() throws Exception {
    start(
        (request, response) -> {
          response.getWriter().print("pa");
          AsyncContext context = request.startAsync();
          var writer = context.getResponse().getWriter();
          context.start(() -> {
            response.setStatus(201);
            writer.print("id");
            context.complete();
          });
        },
        filter);
    assertEquals("201 paid", post("/", "k", ""));
    assertEquals("201 paid", post("/", "k", ""));
    assertEquals(1, runs.get());
  }

  @ParameterizedTest
  @ValueSource(strings = {"?v=2", "pay?v=2", "//shop.example/orders/pay?v=2#top"})
  void aRedirectCanBeFollowedWithTheSameKey(String location) throws Exception {
    start(
        (request, response) -> {
          response.setStatus(request.getQueryString() == null ? 307 : 201);
          response.setHeader("Location", location);
        },
        filter);
    for (int round = 0; round < 2; round++) {
      assertEquals("307 ", post("/orders/pay", "k", "1"));
      assertEquals("201 ", post("/orders/pay?v=2", "k", "1"));
    }
    expectText("422 ", post("/orders/pay?v=2", "k", "999"));
    assertEquals(2, runs.get());
  }
}
