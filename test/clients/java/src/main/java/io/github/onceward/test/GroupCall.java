package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.github.onceward.Attempt;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.RetryableException;
import io.github.onceward.Workflow;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Logger;

/** Runs the steps of one workflow object, or the inner calls of one attempt. */
final class GroupCall {
  private static final Logger LOGGER = Logger.getLogger("io.github.onceward");

  private final Onceward client;
  private final JsonObject group;
  private final String operation;
  private final Workflow flow;
  private int runs;

  GroupCall(Onceward client, JsonObject group) {
    this.client = client;
    this.group = group;
    operation = textOf(group, "operation");
    flow = client.workflow(operation, "k");
  }

  static String keyOf(Attempt outer, JsonObject call) {
    if (call.has("key")) {
      return textOf(call, "key");
    }
    return call.has("part") ? outer.downstreamKey(textOf(call, "part")) : outer.downstreamKey();
  }

  void make(JsonObject result) {
    List<String> warnings = new ArrayList<>();
    LOGGER.setFilter(
        logged -> !(logged.getMessage().contains(operation) && warnings.add(logged.getMessage())));
    if (textOf(group, "within").equals("attempt")) {
      client.once(operation, "k", String.class).run(this::makeAll);
    } else {
      makeAll(null);
    }
    LOGGER.setFilter(null);
    result.addProperty("effect_runs", runs);
    result.addProperty("warnings", warnings.size());
    result.addProperty("warning", String.join(" ", warnings));
  }

  private String makeAll(Attempt outer) {
    for (JsonElement call : group.getAsJsonArray("calls")) {
      makeOne(call.getAsJsonObject(), outer);
    }
    return "done";
  }

  private Once<String> onceOf(JsonObject call, Attempt outer) {
    String name = textOf(call, "name");
    if (outer == null) {
      return flow.step(name, String.class);
    }
    String key = keyOf(outer, call);
    return call.has("child")
        ? client.workflow(operation, key).step(name, String.class)
        : client.once(operation + "/" + name, key, String.class);
  }

  private void makeOne(JsonObject call, Attempt outer) {
    Once<String> once = onceOf(call, outer);
    if (call.has("repeatable")) {
      once = call.get("repeatable").getAsBoolean() ? once.repeatable() : once.notRepeatable();
    }
    try {
      once.run(attempt -> effect(call, outer));
    } catch (RetryableException e) {
      // The later calls are the retry.
    }
  }

  private String effect(JsonObject call, Attempt outer) {
    runs++;
    if (call.has("meanwhile")) {
      makeOne(call.getAsJsonObject("meanwhile"), outer);
    }
    if (call.has("retryable")) {
      throw new RetryableException(textOf(call, "retryable"));
    }
    return "done";
  }
}
