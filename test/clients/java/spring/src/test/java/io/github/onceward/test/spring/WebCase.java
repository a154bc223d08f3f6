package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;

import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.core.env.Environment;

/** Sends requests through the starter's filter behind Spring Security. */
abstract class WebCase {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().cookieHandler(new CookieManager()).build();
  static final String JSON = "application/json";

  final int port = bean(Environment.class).getProperty("local.server.port", Integer.class);
  final String ref = UUID.randomUUID().toString();
  final Map<String, String> headers =
      new HashMap<>(Map.of("Idempotency-Key", ref, "Authorization", basic("u1")));
  final AtomicInteger runs = new AtomicInteger();
  HttpResponse<String> last;

  static String basic(String user) {
    return "Basic "
        + Base64.getEncoder().encodeToString((user + ":test").getBytes(StandardCharsets.UTF_8));
  }

  int send(String method, String path, String type, String body) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
            .header("Content-Type", type)
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    headers.forEach(request::header);
    last = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return last.statusCode();
  }

  int pay() throws Exception {
    return send("POST", "/payments", JSON, "{\"ref\":\"" + ref + "\",\"cents\":100}");
  }

  int run(String path, Callable<Object> handler) throws Exception {
    ShopController.handler =
        () -> {
          runs.incrementAndGet();
          return handler.call();
        };
    return send("POST", path, JSON, "{}");
  }

  /** Retries while the first request is in progress or backing off. */
  int retry(String path) throws Exception {
    return retry(path, () -> "retried");
  }

  int retry(String path, Callable<Object> handler) throws Exception {
    for (int count = 0; run(path, handler) == 409 && count < 600; count++) {
      Thread.sleep(50);
    }
    return last.statusCode();
  }

  void forgetTheRecord() throws Exception {
    byte[] user =
        MessageDigest.getInstance("SHA-256").digest("u1".getBytes(StandardCharsets.UTF_8));
    Shop.forget("POST", HexFormat.of().formatHex(user, 0, 16) + ":" + ref);
  }

  static Object fail(boolean isAsync, RuntimeException error) {
    if (isAsync) {
      return CompletableFuture.failedFuture(error);
    }
    throw error;
  }
}
