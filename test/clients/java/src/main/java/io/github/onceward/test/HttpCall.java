package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.RetryableException;
import io.github.onceward.servlet.Ambiguous;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Locale;

/** Makes a request of a servlet behind the filter, as a scenario asks. */
final class HttpCall {
  private HttpCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) throws Exception {
    result.addProperty("handler_runs", 0);
    IdempotencyKeyFilter.Builder filter =
        IdempotencyKeyFilter.builder(client, request -> textOf(call, "scope"))
            .onAmbiguous(Ambiguous.valueOf(textOf(call, "ambiguous").toUpperCase(Locale.ROOT)));
    if (call.has("wait_ms")) {
      filter.options(once -> once.waitAtMost(Duration.ofMillis(call.get("wait_ms").getAsLong())));
    }
    if (call.has("required") && call.get("required").getAsBoolean()) {
      filter.required();
    }
    filter.repeatableIf(request -> call.has("repeatable"));
    try {
      filter.ambiguousOn(statusesOf(call, "ambiguous_on")).retryOn(statusesOf(call, "retry_on"));
    } catch (IllegalArgumentException e) {
      result.addProperty("rejected", e.getMessage());
      return;
    }
    try (ServletServer server =
        new ServletServer(new Charges(client, call, result), filter.build())) {
      if (call.has("wire")) {
        byte[] response = sendRaw(URI.create(server.address()), call.getAsJsonArray("wire"));
        result.addProperty("response", Base64.getEncoder().encodeToString(response));
        return;
      }
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(server.address() + textOf(call, "path")))
              .header("Content-Type", textOf(call, "content_type"))
              .method(
                  textOf(call, "method"),
                  HttpRequest.BodyPublishers.ofString(textOf(call, "body")));
      if (call.has("key")) {
        request.header("Idempotency-Key", textOf(call, "key"));
      }
      describe(
          HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofByteArray()),
          result);
    }
  }

  private static int[] statusesOf(JsonObject call, String name) {
    return call.has(name) ? new Gson().fromJson(call.get(name), int[].class) : new int[0];
  }

  private static byte[] sendRaw(URI server, JsonArray wire) throws Exception {
    ByteArrayOutputStream response = new ByteArrayOutputStream();
    try (Socket socket = new Socket(server.getHost(), server.getPort())) {
      socket.setTcpNoDelay(true);
      try {
        for (JsonElement piece : wire) {
          socket.getOutputStream().write(Base64.getDecoder().decode(piece.getAsString()));
          Thread.sleep(5);
        }
      } catch (SocketException e) {
        // The server has rejected the request early.
      }
      try {
        socket.getInputStream().transferTo(response);
      } catch (SocketException e) {
        // A reset may follow the response.
      }
    }
    return response.toByteArray();
  }

  private static String digestOf(HttpServletRequest request) throws IOException {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      digest.update(request.getHeader("X-Note").getBytes(StandardCharsets.ISO_8859_1));
      return HexFormat.of().formatHex(digest.digest(request.getInputStream().readAllBytes()));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void describe(HttpResponse<byte[]> response, JsonObject result) {
    JsonObject headers = new JsonObject();
    response
        .headers()
        .map()
        .forEach((name, values) -> headers.addProperty(name, String.join(", ", values)));
    result.addProperty("status", response.statusCode());
    result.add("headers", headers);
    result.addProperty("body", new String(response.body(), StandardCharsets.UTF_8));
    result.addProperty("body_base64", Base64.getEncoder().encodeToString(response.body()));
    result.addProperty("replayed", headers.has("idempotent-replayed"));
    result.addProperty(
        "retry_after", headers.has("retry-after") ? headers.get("retry-after").getAsInt() : 0);
  }

  /** Answers as the scenario says. */
  private static final class Charges extends HttpServlet {
    private static final long serialVersionUID = 1;
    private final transient Onceward client;
    private final transient JsonObject script;
    private final transient JsonObject result;

    Charges(Onceward client, JsonObject call, JsonObject result) {
      this.client = client;
      this.script = call.getAsJsonObject("handler");
      this.result = result;
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response)
        throws IOException {
      result.addProperty("handler_runs", result.get("handler_runs").getAsInt() + 1);
      if (script.has("inner")) {
        String key = GroupCall.keyOf(Attempt.current(), script.getAsJsonObject("inner"));
        try {
          client.once("inner", key, String.class).run(attempt -> "done");
        } catch (OncewardNotRunException e) {
          // The scenario's status is the response to it.
        }
      }
      if (script.has("fails")) {
        throw new IllegalStateException(textOf(script, "fails"));
      }
      if (script.has("marks")) {
        boolean isFatal = textOf(script, "marks").equals("fatal");
        IdempotencyKeyFilter.setError(
            request, isFatal ? new FatalException("marked") : new RetryableException("marked"));
      }
      if (request.getHeader("X-Note") != null) {
        response.setHeader("X-Received", digestOf(request));
      }
      response.setStatus(script.get("status").getAsInt());
      if (script.has("headers")) {
        script
            .getAsJsonObject("headers")
            .entrySet()
            .forEach(header -> add(response, header.getKey(), header.getValue()));
      }
      byte[] body = Base64.getDecoder().decode(textOf(script, "body_base64"));
      response.getOutputStream().write(body);
      response.getOutputStream().write(textOf(script, "body").getBytes(StandardCharsets.UTF_8));
    }

    private static void add(HttpServletResponse response, String name, JsonElement values) {
      if (values.isJsonArray()) {
        values.getAsJsonArray().forEach(value -> response.addHeader(name, value.getAsString()));
      } else {
        response.addHeader(name, values.getAsString());
      }
    }
  }
}
