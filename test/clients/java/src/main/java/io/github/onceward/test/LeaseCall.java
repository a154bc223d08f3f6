package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.JsonObject;
import io.github.onceward.Lease;
import io.github.onceward.LeaseRequest;
import io.github.onceward.Onceward;
import java.time.Duration;

/** Holds a lease while an effect runs, as a scenario asks. */
final class LeaseCall {
  private LeaseCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) {
    ScriptedEffect effect = new ScriptedEffect(call.getAsJsonObject("effect"), result);
    LeaseRequest request = client.lease(textOf(call, "resource"));
    request.ttl(Duration.ofMillis(call.get("ttl_ms").getAsLong()));
    if (call.has("wait_ms")) {
      request.waitAtMost(Duration.ofMillis(call.get("wait_ms").getAsLong()));
    }
    try (Lease lease = request.acquire()) {
      if (call.has("closes")) {
        client.close();
      }
      String returned = effect.run(lease);
      if (lease.isLost()) {
        result.addProperty("error", "lease_lost");
      } else {
        result.addProperty("returns", returned);
      }
    } catch (Exception e) {
      OnceCall.describe(e, result);
    }
  }
}
