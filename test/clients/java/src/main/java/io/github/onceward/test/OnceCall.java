package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.onceward.v1.Ordering;
import io.github.onceward.Fate;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.OncewardNotStoredException;
import java.time.Duration;

/** Calls {@code once} as a scenario asks. */
final class OnceCall {
  private OnceCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) {
    ScriptedEffect effect = new ScriptedEffect(call.getAsJsonObject("effect"), result);
    try {
      Once<Object> once = client.once(textOf(call, "operation"), textOf(call, "key"), Object.class);
      configure(once, call);
      Object returned =
          once.run(attempt -> {
            if (call.has("leaves")) {
              Thread.currentThread().interrupt();
            }
            return effect.runForValue(attempt);
          });
      result.addProperty("returns", (String) returned);
    } catch (Exception e) {
      describe(e, result);
    }
  }

  private static void configure(Once<Object> once, JsonObject call) {
    if (call.has("repeatable")) {
      once.repeatable();
    }
    if (call.has("retry_window_ms")) {
      once.retryWindow(Duration.ofMillis(call.get("retry_window_ms").getAsLong()));
    }
    if (call.has("tombstone_ms")) {
      once.tombstone(Duration.ofMillis(call.get("tombstone_ms").getAsLong()));
    }
    if (call.has("exact_version")) {
      Ordering.Builder exact = Ordering.newBuilder().setMode(Ordering.Mode.EXACT);
      once.ordered("versions", exact.setSequence(call.get("exact_version").getAsLong()).build());
    }
    if (call.has("wait_ms")) {
      once.waitAtMost(Duration.ofMillis(call.get("wait_ms").getAsLong()));
    }
    if (call.has("target")) {
      JsonObject target = call.getAsJsonObject("target");
      once.ask(attempt -> {
        if (target.has("fails")) {
          throw new IllegalStateException(textOf(target, "fails"));
        }
        return new Fate<>(target.get("happened").getAsBoolean(), textOf(target, "returns"));
      });
    }
    JsonElement fingerprint = call.get("fingerprint");
    if (fingerprint != null) {
      boolean isText = fingerprint.isJsonPrimitive() && fingerprint.getAsJsonPrimitive().isString();
      once.fingerprint(isText ? fingerprint.getAsString() : fingerprint);
    }
  }

  /** Says which exception it is. */
  static void describe(Exception thrown, JsonObject result) {
    if (thrown instanceof OncewardNotRunException notRun) {
      result.addProperty("error", "not_run");
      result.addProperty("outcome", notRun.outcome().name());
      result.addProperty("retry_after_ms", notRun.retryAfter().toMillis());
      result.addProperty("message", notRun.getMessage());
    } else if (thrown instanceof OncewardNotStoredException notStored) {
      result.addProperty("error", "not_stored");
      result.addProperty("outcome", notStored.outcome().name());
    } else {
      result.addProperty("error", "effect");
      result.addProperty("text", thrown.getMessage());
    }
  }
}
