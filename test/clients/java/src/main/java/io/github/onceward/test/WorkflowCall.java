package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.github.onceward.Onceward;
import io.github.onceward.Workflow;

/** Runs the steps of a workflow as a scenario asks. */
final class WorkflowCall {
  private WorkflowCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) {
    Workflow flow = client.workflow(textOf(call, "name"), textOf(call, "key"));
    if (call.has("repeatable")) {
      flow.repeatable();
    }
    JsonArray returned = new JsonArray();
    try {
      for (JsonElement element : call.getAsJsonArray("steps")) {
        JsonObject step = element.getAsJsonObject();
        ScriptedEffect effect = new ScriptedEffect(step.getAsJsonObject("effect"), result);
        returned.add(flow.step(textOf(step, "name"), String.class, effect::run));
      }
      result.add("returns", returned);
    } catch (Exception e) {
      OnceCall.describe(e, result);
    }
  }
}
