package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.onceward.v1.AdminServiceGrpc;
import com.onceward.v1.ForgetRequest;
import io.github.onceward.Attempt;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.RetryableException;
import io.github.onceward.TxWork;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import jakarta.persistence.EntityManager;
import java.net.CookieManager;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataAccessException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.server.ResponseStatusException;

/** The starter's filter behind Spring Security. */
class WebTest {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().cookieHandler(new CookieManager()).build();
  private static final String JSON = "application/json";

  private final int port = bean(Environment.class).getProperty("local.server.port", Integer.class);
  private final String ref = UUID.randomUUID().toString();
  private final Map<String, String> headers =
      new HashMap<>(Map.of("Idempotency-Key", ref, "Authorization", basic("u1")));
  private final AtomicInteger runs = new AtomicInteger();
  private HttpResponse<String> last;

  private static String basic(String user) {
    return "Basic "
        + Base64.getEncoder().encodeToString((user + ":test").getBytes(StandardCharsets.UTF_8));
  }

  private int send(String method, String path, String type, String body) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
            .header("Content-Type", type)
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    headers.forEach(request::header);
    last = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return last.statusCode();
  }

  private int pay() throws Exception {
    return send("POST", "/payments", JSON, "{\"ref\":\"" + ref + "\",\"cents\":100}");
  }

  private int run(String path, Callable<Object> handler) throws Exception {
    ShopController.handler =
        () -> {
          runs.incrementAndGet();
          return handler.call();
        };
    return send("POST", path, JSON, "{}");
  }

  /** Retries while the first request is in progress or backing off. */
  private int retry(String path) throws Exception {
    return retry(path, () -> "retried");
  }

  private int retry(String path, Callable<Object> handler) throws Exception {
    for (int count = 0; run(path, handler) == 409 && count < 600; count++) {
      Thread.sleep(50);
    }
    return last.statusCode();
  }

  private String token() throws Exception {
    send("GET", "/token", JSON, "");
    return last.body();
  }

  @Test
  void theDocumentedEndpointPaysOncePerUserAndKey() throws Exception {
    assertEquals(200, pay());
    String receipt = last.body();
    pay();
    assertEquals(receipt, last.body());
    assertEquals(1, rows(ref));
    headers.put("Authorization", basic("u2"));
    pay();
    assertEquals(2, rows(ref));
  }

  @ParameterizedTest
  @ValueSource(strings = {"Idempotency-Key", "Authorization"})
  void theDocumentedEndpointNeedsAKeyAndAUser(String header) throws Exception {
    headers.remove(header);
    assertEquals(400, pay());
    assertEquals(0, rows(ref));
  }

  @Test
  void anErrorForAnInnerCallThatCanStillRunIsNotStoredWhoeverCatchesIt() throws Exception {
    Once<String> order = bean(Onceward.class).once("order", ref, String.class);
    assertThrows(
        RetryableException.class,
        () ->
            order.run(
                attempt -> {
                  throw new RetryableException("busy", null, Duration.ofHours(1));
                }));
    Callable<Object> handler =
        () -> {
          try {
            return order.run(attempt -> "receipt");
          } catch (OncewardNotRunException e) {
            return ResponseEntity.status(423).body("try later");
          }
        };
    assertEquals(423, run("/repeatable/run", handler));
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void anExceptionInInTxKeepsTheStatusThatTheApplicationGivesIt() throws Exception {
    TxWork<?> declined =
        tx -> {
          throw new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED);
        };
    Callable<Object> handler =
        () -> {
          Attempt.current().inTx(bean(DataSource.class), declined);
          return "paid";
        };
    assertEquals(402, run("/repeatable/run", handler));
  }

  private String insert() {
    bean(JdbcTemplate.class).update("INSERT INTO payments (ref, cents) VALUES (?, 100)", ref);
    return "paid";
  }

  /** Runs the work in a transaction with an effect row, in one of the ways that Spring allows. */
  private Object transact(String way, Callable<Object> work) throws Exception {
    DataSource database = bean(DataSource.class);
    Billing billing = bean(Billing.class);
    return switch (way) {
      case "request" -> billing.inRequest(work);
      case "key" -> billing.keyed(ref, work);
      case "inTx" -> Attempt.current().inTx(database, Object.class, tx -> work.call());
      default ->
          billing.transactional(
              () ->
                  Attempt.current()
                      .onceIn(
                          DataSourceUtils.getConnection(database),
                          Object.class,
                          tx -> work.call()));
    };
  }

  private void expectRetryToPay(String way, Callable<Object> failing) throws Exception {
    assertEquals(409, run("/repeatable/run", () -> transact(way, failing)));
    assertEquals("try again", last.body());
    assertEquals(0, rows(ref));
    assertEquals(200, retry("/repeatable/run", () -> transact(way, this::insert)));
    assertEquals(1, rows(ref));
  }

  @ParameterizedTest
  @CsvSource({"request,false", "request,true", "key,false", "onceIn,false"})
  void aVersionConflictIsNotStored(String way, boolean flushes) throws Exception {
    JdbcTemplate jdbc = bean(JdbcTemplate.class);
    jdbc.update("INSERT INTO versioned_accounts VALUES (?, 0, 0, now())", ref);
    expectRetryToPay(
        way,
        () -> {
          insert();
          bean(EntityManager.class).find(Account.class, ref).cents += 100;
          CompletableFuture.runAsync(
                  () -> jdbc.update("UPDATE versioned_accounts SET version = 1 WHERE id = ?", ref))
              .join();
          if (flushes) {
            bean(EntityManager.class).flush();
          }
          return "paid";
        });
  }

  private Object raise(String state) {
    insert();
    bean(JdbcTemplate.class).execute("DO $$ BEGIN RAISE SQLSTATE '" + state + "'; END $$");
    return "paid";
  }

  @ParameterizedTest
  @CsvSource({"request,55P03", "request,40001", "key,40P01", "onceIn,57014"})
  void aTemporaryDatabaseFailureIsNotStored(String way, String state) throws Exception {
    expectRetryToPay(way, () -> raise(state));
  }

  @ParameterizedTest
  @ValueSource(strings = {"request", "key", "inTx"})
  void aFailedCommitIsNotStored(String way) throws Exception {
    expectRetryToPay(
        way,
        () -> {
          bean(JdbcTemplate.class)
              .execute(
                  "CREATE TEMP TABLE twice (n INT UNIQUE INITIALLY DEFERRED); INSERT INTO twice VALUES (1), (1)");
          return insert();
        });
  }

  @Test
  void aTemporaryFailureThatTheHandlerCatchesIsNotStored() throws Exception {
    Callable<Object> handler =
        () -> {
          assertThrows(RetryableException.class, () -> transact("inTx", () -> raise("40001")));
          return ResponseEntity.status(423).build();
        };
    assertEquals(423, run("/repeatable/run", handler));
    assertEquals(200, retry("/repeatable/run"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"request", "key", "onceIn"})
  void theApplicationsOwnErrorIsStoredAlsoAfterItRetriedAConflict(String way) throws Exception {
    Callable<Object> handler =
        () -> {
          assertThrows(DataAccessException.class, () -> transact(way, () -> raise("40001")));
          return transact(
              way, () -> fail(false, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED)));
        };
    assertEquals(402, run("/repeatable/run", handler));
    assertEquals(402, retry("/repeatable/run"));
  }

  @Test
  void aConstraintViolationIsStored() throws Exception {
    assertEquals(409, run("/repeatable/run", () -> transact("request", () -> raise("23505"))));
    assertEquals(409, run("/repeatable/run", () -> "retried"));
    assertEquals("try again", last.body());
  }

  @Test
  void aCaughtSqlErrorIsReportedAsAnAbortedTransaction() {
    Callable<Object> swallow =
        () -> assertThrows(DataAccessException.class, () -> raise("23505")).getMessage();
    String message =
        assertThrows(RetryableException.class, () -> transact("key", swallow)).getMessage();
    assertTrue(message.contains("an earlier SQL error aborted the transaction"), message);
  }

  @Test
  void aResultFromTheRowHasTheFieldsThatJpaGenerates() throws Exception {
    Callable<Account> open =
        () -> {
          Account account = new Account();
          account.id = ref;
          bean(EntityManager.class).persist(account);
          return account;
        };
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).open(open)));
    String first = last.body();
    assertTrue(first.contains("\"created\":\"2"), first);
    forgetTheRecord();
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).open(open)));
    assertEquals(first, last.body());
  }

  @Test
  void aCommittedPaymentWithoutAResultIsReportedAsExecuted() throws Exception {
    assertEquals(200, run("/repeatable/run", () -> bean(Billing.class).respond(this::insert)));
    forgetTheRecord();
    assertEquals(409, run("/repeatable/run", () -> bean(Billing.class).respond(this::insert)));
    assertTrue(
        last.body().contains("already executed, but its response was not stored"), last.body());
    assertEquals(1, rows(ref));
  }

  @Test
  void anUnresolvedInnerCallIsReportedAsUnknown() throws Exception {
    headers.remove("Idempotency-Key");
    var inner =
        bean(Onceward.class).once("inner", ref, Object.class).leaseTime(Duration.ofSeconds(1));
    assertThrows(
        IllegalStateException.class,
        () -> inner.run(attempt -> fail(false, new IllegalStateException())));
    assertEquals(
        409, run("/run", () -> inner.waitAtMost(Duration.ofMinutes(1)).run(attempt -> "paid")));
    assertTrue(last.body().contains("is unknown"), last.body());
  }

  @Test
  void theRowOfAnotherRequestIsAMismatchThatIsNotStored() throws Exception {
    assertEquals(200, pay());
    String receipt = last.body();
    forgetTheRecord();
    assertEquals(422, send("POST", "/payments", JSON, "{\"ref\":\"" + ref + "\",\"cents\":999}"));
    assertEquals(200, pay());
    assertEquals(receipt, last.body());
    assertEquals(1, rows(ref));
  }

  /** As if its tombstone had expired. */
  private void forgetTheRecord() throws Exception {
    byte[] user =
        MessageDigest.getInstance("SHA-256").digest("u1".getBytes(StandardCharsets.UTF_8));
    ManagedChannel channel =
        ManagedChannelBuilder.forTarget(System.getenv("ONCEWARD_ADDRESS")).usePlaintext().build();
    ForgetRequest.Builder forget = ForgetRequest.newBuilder().setReason("expired");
    forget
        .getAddressBuilder()
        .setOperation("POST")
        .setKey(HexFormat.of().formatHex(user, 0, 16) + ":" + ref);
    AdminServiceGrpc.newBlockingStub(channel).forget(forget.build());
    channel.shutdownNow();
  }

  @Test
  void aFormIsComparedWithoutItsCsrfToken() throws Exception {
    String type = "application/x-www-form-urlencoded";
    assertEquals(200, send("POST", "/form", type, "cents=1&ref=" + ref + "&_csrf=" + token()));
    assertEquals(200, send("POST", "/form", type, "ref=" + ref + "&cents=1&_csrf=" + token()));
    assertEquals("charged 1", last.body());
    assertEquals(422, send("POST", "/form", type, "cents=999&ref=" + ref + "&_csrf=" + token()));
    assertEquals(1, rows(ref));
  }

  private int upload(String path, int cents) throws Exception {
    String part = "--b\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n";
    String csrf = path.startsWith("/form") ? part.formatted("\"_csrf\"", token()) : "";
    return send(
        "POST",
        path,
        "multipart/form-data; boundary=b",
        csrf
            + part.formatted("\"ref\"", ref)
            + part.formatted("\"file\"; filename=\"a.txt\"", cents)
            + "--b--\r\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/form/upload", "/upload"})
  void anUploadIsComparedByItsParts(String path) throws Exception {
    assertEquals(
        List.of(200, 200, 422), List.of(upload(path, 1), upload(path, 1), upload(path, 9)));
    assertEquals(1, rows(ref));
  }

  @Test
  void aReplayHasTheCorsHeadersOfItsOwnRequest() throws Exception {
    headers.put("Origin", "https://shop.example");
    pay();
    pay();
    assertEquals(List.of("*"), last.headers().allValues("Access-Control-Allow-Origin"));
    headers.remove("Origin");
    pay();
    assertEquals(List.of(), last.headers().allValues("Access-Control-Allow-Origin"));
  }

  private static Object fail(boolean isAsync, RuntimeException error) {
    if (isAsync) {
      return CompletableFuture.failedFuture(error);
    }
    throw error;
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRetryableExceptionLetsTheRetryRun(boolean isAsync) throws Exception {
    assertEquals(
        500,
        run(
            "/run",
            () -> fail(isAsync, new RetryableException("busy", null, Duration.ofMillis(1)))));
    assertEquals(200, retry("/run"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anyOtherExceptionIsRetriedOnARepeatablePath(boolean isAsync) throws Exception {
    assertEquals(500, run("/repeatable/run", () -> fail(isAsync, new IllegalStateException())));
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void aRetryableExceptionOfAnInnerCallDoesNotFreeTheKey() throws Exception {
    assertEquals(
        500,
        run(
            "/run",
            () ->
                bean(Onceward.class)
                    .once("inner", ref, Object.class)
                    .run(attempt -> fail(false, new RetryableException("busy")))));
    assertEquals(409, run("/run", () -> "retried"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void accessDeniedIsReplayedAs403(boolean isAsync) throws Exception {
    assertEquals(403, run("/run", () -> fail(isAsync, new AccessDeniedException("no"))));
    assertEquals(403, retry("/run"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aResponseStatusExceptionIsReplayed(boolean isAsync) throws Exception {
    assertEquals(
        402,
        run("/run", () -> fail(isAsync, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED))));
    assertEquals(402, retry("/run"));
  }

  @Test
  void aResponseStatusExceptionInInTxKeepsItsStatus() throws Exception {
    assertEquals(
        402,
        run(
            "/repeatable/run",
            () ->
                Attempt.current()
                    .inTx(
                        bean(DataSource.class),
                        Object.class,
                        tx ->
                            fail(
                                false, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED)))));
    assertEquals(402, retry("/repeatable/run"));
  }

  @Test
  void aFutureIsReplayedWithoutTheContainersCompression() throws Exception {
    headers.put("Accept-Encoding", "gzip");
    assertEquals(200, run("/run", () -> CompletableFuture.supplyAsync(() -> new Receipt(7))));
    assertEquals(List.of("gzip"), last.headers().allValues("Content-Encoding"));
    headers.remove("Accept-Encoding");
    assertEquals(200, retry("/run"));
    assertEquals("{\"id\":7}", last.body());
    assertEquals(List.of(), last.headers().allValues("Content-Encoding"));
    assertEquals(1, runs.get());
  }

  @Test
  void anAsynchronousTimeoutIsUnknownWhateverItsResponse() throws Exception {
    assertEquals(200, run("/repeatable/run", () -> new DeferredResult<>(1L, "pending")));
    assertEquals(409, run("/repeatable/run", () -> "retried"));
  }

  @Test
  void aBusyInnerCallIsA409ThatIsNotStored() throws Exception {
    var inner = bean(Onceward.class).once("inner", ref, Integer.class);
    assertEquals(409, inner.run(attempt -> run("/repeatable/run", () -> inner.run(second -> 0))));
    assertTrue(last.headers().firstValue("Retry-After").isPresent());
    assertEquals(200, retry("/repeatable/run"));
  }

  @Test
  void aMismatchIs422AndAnUnavailableSidecar503() throws Exception {
    headers.remove("Idempotency-Key");
    bean(Billing.class).charge(new Order(ref, 1), List::of);
    assertEquals(422, run("/run", () -> bean(Billing.class).charge(new Order(ref, 9), List::of)));
    Onceward closed = Onceward.builder().build();
    closed.close();
    assertEquals(503, run("/run", () -> closed.once("pay", ref, String.class).run(attempt -> "")));
    assertTrue(last.body().contains("The idempotency check is unavailable"), last.body());
  }

  @Test
  void methodSecurityAppliesToAReplay() throws Exception {
    assertEquals(200, run("/run", () -> bean(Billing.class).secret(ref)));
    headers.put("Authorization", basic("u2"));
    assertEquals(403, run("/run", () -> bean(Billing.class).secret(ref)));
  }

  @Test
  void aShortBodyDoesNotUseTheKey() throws Exception {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      String request =
          "POST /payments HTTP/1.1\r\nHost: a\r\nAuthorization: %s\r\nIdempotency-Key: %s\r\n"
              + "Content-Length: 9\r\n\r\n{";
      socket
          .getOutputStream()
          .write(request.formatted(basic("u1"), ref).getBytes(StandardCharsets.UTF_8));
      socket.shutdownOutput();
      assertEquals(
          "HTTP/1.1 400",
          new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8));
    }
    assertEquals(200, pay());
  }
}
