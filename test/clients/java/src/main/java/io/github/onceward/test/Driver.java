package io.github.onceward.test;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.github.onceward.Onceward;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * The driver by which clients/conformance plays its scenarios: it reads calls on its standard input
 * and prints what came of each. With the argument {@code lines} it goes on: each line is a scenario
 * with its own {@code address}, and has a line for an answer.
 */
public final class Driver {
  private Driver() {}

  public static void main(String[] arguments) throws Exception {
    Reader input = new InputStreamReader(System.in, StandardCharsets.UTF_8);
    PrintStream output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    if (arguments.length == 0) {
      output.println(play(Onceward.builder(), JsonParser.parseReader(input).getAsJsonArray()));
    } else {
      playLines(new BufferedReader(input), output);
    }
  }

  private static void playLines(BufferedReader lines, PrintStream output)
      throws IOException, InterruptedException {
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      JsonObject scenario = JsonParser.parseString(line).getAsJsonObject();
      Onceward.Builder builder = Onceward.builder().address(scenario.get("address").getAsString());
      output.println(play(builder, scenario.getAsJsonArray("calls")));
    }
  }

  /** Makes all calls at once. */
  private static JsonArray play(Onceward.Builder builder, JsonArray calls)
      throws InterruptedException {
    JsonArray results = new JsonArray();
    JsonObject group = calls.get(0).getAsJsonObject().getAsJsonObject("group");
    if (group != null && group.has("client_repeatable")) {
      builder.repeatable();
    }
    try (Onceward client = builder.build()) {
      List<Thread> threads = new ArrayList<>();
      for (JsonElement call : calls) {
        JsonObject result = new JsonObject();
        results.add(result);
        threads.add(Thread.startVirtualThread(() -> make(client, call.getAsJsonObject(), result)));
      }
      for (Thread thread : threads) {
        thread.join();
      }
    }
    return results;
  }

  /** A call has one member, by the name of its kind. */
  private static void make(Onceward client, JsonObject call, JsonObject result) {
    try {
      makeKind(client, call, result);
    } catch (RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  private static void makeKind(Onceward client, JsonObject call, JsonObject result)
      throws Exception {
    String kind = call.keySet().iterator().next();
    JsonObject members = call.getAsJsonObject(kind);
    switch (kind) {
      case "once", "ask" -> OnceCall.make(client, members, result);
      case "handle" -> MessageCall.make(client, members, result);
      case "consume" -> new MessageCall.Adapter(client).consume(members, result);
      case "lease" -> LeaseCall.make(client, members, result);
      case "workflow" -> WorkflowCall.make(client, members, result);
      case "group" -> new GroupCall(client, members).make(result);
      case "http" -> HttpCall.make(client, members, result);
      case "grpc" -> GrpcCall.make(client, members, result);
      default -> throw new IllegalArgumentException("no call is a " + kind);
    }
  }
}
