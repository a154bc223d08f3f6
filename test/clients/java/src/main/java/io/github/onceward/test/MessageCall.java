package io.github.onceward.test;

import static io.github.onceward.test.ScriptedEffect.textOf;

import com.google.gson.JsonObject;
import io.github.onceward.ConsumerOptions;
import io.github.onceward.Handling;
import io.github.onceward.Onceward;
import io.github.onceward.Verdict;
import java.time.Duration;
import java.util.Locale;

/** Handles a message of a queue as a scenario asks. */
final class MessageCall {
  private MessageCall() {}

  static void make(Onceward client, JsonObject call, JsonObject result) {
    Handling handling = client.handle(textOf(call, "operation"), textOf(call, "key"));
    if (call.has("stream")) {
      handling.inOrder(textOf(call, "stream"), call.get("sequence").getAsLong());
    }
    if (call.has("repeatable")) {
      handling.repeatable();
    }
    if (call.has("retry_for_ms")) {
      handling.retryFor(Duration.ofMillis(call.get("retry_for_ms").getAsLong()));
    }
    run(handling, call, result);
  }

  /** A queue adapter without a broker, and with the default options. */
  static final class Adapter extends ConsumerOptions<Adapter> {
    Adapter(Onceward client) {
      super(client);
    }

    void consume(JsonObject call, JsonObject result) {
      run(handle("queue", textOf(call, "key")), call, result);
    }
  }

  private static void run(Handling handling, JsonObject call, JsonObject result) {
    Verdict verdict = handling.run(new ScriptedEffect(call.getAsJsonObject("effect"), result)::run);
    result.addProperty("action", verdict.action().name().toLowerCase(Locale.ROOT));
    result.addProperty("outcome", verdict.outcome().name());
    result.addProperty("delay_ms", verdict.delay().toMillis());
  }
}
