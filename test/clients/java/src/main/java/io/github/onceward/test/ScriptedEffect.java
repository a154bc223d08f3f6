package io.github.onceward.test;

import com.google.gson.JsonObject;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpHandlers;
import com.sun.net.httpserver.HttpServer;
import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.Lease;
import io.github.onceward.RetryableException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/** An effect as a scenario describes it, which counts how often it runs. */
final class ScriptedEffect {
  private final JsonObject script;
  private final JsonObject result;

  ScriptedEffect(JsonObject script, JsonObject result) {
    this.script = script;
    this.result = result;
    if (!result.has("effect_runs")) {
      result.addProperty("effect_runs", 0);
    }
  }

  String run(Attempt attempt) throws Exception {
    return run(attempt::whenLost, attempt);
  }

  /** As {@link #run(Attempt)}, for the effects that may return something other than a string. */
  Object runForValue(Attempt attempt) throws Exception {
    String returned = run(attempt);
    if (script.has("receives")) {
      Object response = receive(script.get("receives").getAsInt());
      return script.has("in_list") ? Arrays.asList(null, response) : response;
    }
    return script.has("unencodable") ? Double.NaN : returned;
  }

  static HttpResponse<Void> receive(int status) throws Exception {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", HttpHandlers.of(status, new Headers(), ""));
    server.start();
    try (HttpClient http = HttpClient.newHttpClient()) {
      URI address = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
      return http.send(
          HttpRequest.newBuilder(address).build(), HttpResponse.BodyHandlers.discarding());
    } finally {
      server.stop(0);
    }
  }

  String run(Lease lease) throws Exception {
    return run(lease::whenLost, null);
  }

  private String run(Consumer<Runnable> whenLost, Attempt attempt) throws Exception {
    result.addProperty("effect_runs", result.get("effect_runs").getAsInt() + 1);
    if (script.has("takes_ms")) {
      Thread.sleep(script.get("takes_ms").getAsLong());
    }
    if (script.has("waits_until_lost")) {
      CountDownLatch lost = new CountDownLatch(1);
      whenLost.accept(lost::countDown);
      lost.await();
    }
    if (script.has("checkpoint")) {
      attempt.checkpoint(textOf(script, "checkpoint"), null);
    }
    if (script.has("fails")) {
      throw new IllegalStateException(textOf(script, "fails"));
    } else if (script.has("retryable")) {
      throw new RetryableException(textOf(script, "retryable"));
    } else if (script.has("fatal")) {
      throw new FatalException(textOf(script, "fatal"));
    }
    return textOf(script, "returns");
  }

  static String textOf(JsonObject object, String name) {
    return object.has(name) ? object.get(name).getAsString() : "";
  }
}
