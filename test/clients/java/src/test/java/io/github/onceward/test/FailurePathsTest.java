package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Attempt;
import io.github.onceward.CallOptions;
import io.github.onceward.Enqueued;
import io.github.onceward.Fate;
import io.github.onceward.Handling;
import io.github.onceward.Once;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.OncewardNotStoredException;
import io.github.onceward.RetryableException;
import io.github.onceward.testing.Crash;
import io.github.onceward.testing.EnqueuedEvent;
import io.github.onceward.testing.InMemory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the scenarios that all in-memory clients share. */
class FailurePathsTest {
  private final InMemory memory = new InMemory();
  private final Onceward onceward = memory.client().build();
  private final Set<Object> charges = new HashSet<>();
  private Crash crash;

  static Stream<String> scenarios() throws IOException {
    return Stream.of(Files.readString(Path.of("../failure-paths.txt")).split("\n\n")).skip(1);
  }

  @AfterEach
  void close() {
    onceward.close();
  }

  @ParameterizedTest
  @MethodSource("scenarios")
  void passes(String scenario) {
    for (String step : scenario.lines().skip(1).toList()) {
      String[] parts = step.split(" -> ");
      List<String> words = List.of(parts[0].split(" "));
      String found = outcomeOf(words.get(0), words.subList(1, words.size()));
      assertEquals(parts.length > 1 ? parts[1] : "", found, step + " in: " + scenario);
    }
  }

  @Test
  void clearRemovesEventsAndPlannedCrashes() {
    memory.crashAfterEffect();
    onceward.enqueue("orders", "1", "body");
    memory.clear();
    assertEquals(List.of(), memory.enqueued());
    assertEquals("paid", outcomeOf("once", List.of()));
  }

  private String outcomeOf(String command, List<String> words) {
    try {
      return String.valueOf(run(command, words));
    } catch (OncewardNotRunException e) {
      return e.outcome().name();
    } catch (OncewardNotStoredException e) {
      return e.outcome().name();
    } catch (IOException | RetryableException e) {
      return "thrown";
    }
  }

  private Object run(String command, List<String> words) throws IOException {
    return switch (command) {
      case "once" -> once(words).run(attempt -> charge(attempt, words));
      case "nested" ->
          onceward
              .once("pay", "1", String.class)
              .repeatable()
              .run(attempt -> outcomeOf("once", words));
      case "inner" ->
          onceward
              .once("pay", "1", String.class)
              .repeatable()
              .retryWindow(Duration.ZERO)
              .run(outer ->
                  onceward
                      .once("charge", outer.downstreamKey("charge"), String.class)
                      .run(attempt -> charge(attempt, words)));
      case "step" ->
          withFlags(onceward.workflow("checkout", "1"), words)
              .step("charge", String.class, attempt -> charge(attempt, words));
      case "handle" -> {
        Handling call = onceward.handle("charge", "1").retryFor(Duration.ofHours(1));
        yield call.run(attempt -> charge(attempt, words)).action().name().toLowerCase(Locale.ROOT);
      }
      case "charges" -> charges.size();
      case "crash" -> {
        crash = words.isEmpty() ? memory.crashAfterEffect() : memory.crashAfterEffect(words.get(0));
        yield "";
      }
      case "crashed" -> crash.happened();
      case "advance" -> {
        memory.advanceTime(Duration.ofSeconds(Long.parseLong(words.get(0))));
        yield "";
      }
      case "enqueue" -> enqueue(words).isDuplicate() ? "duplicate" : "accepted";
      case "events" ->
          String.join(",", memory.enqueued().stream().map(FailurePathsTest::describe).toList());
      default -> throw new IllegalArgumentException(command);
    };
  }

  private Once<String> once(List<String> flags) {
    Once<String> call = onceward.once("charge", "1", String.class).waitAtMost(Duration.ZERO);
    if (flags.contains("ask")) {
      call.ask(attempt -> Fate.happened("found"));
    }
    return withFlags(call, flags);
  }

  private static <S extends CallOptions<S>> S withFlags(S call, List<String> flags) {
    for (String flag : flags) {
      switch (flag) {
        case "repeatable" -> call.repeatable();
        case "window" -> call.retryWindow(Duration.ofHours(23));
        case "retention" -> call.retention(Duration.ofDays(90));
        case "brief" -> call.retention(Duration.ofDays(2));
        case "tombstone" -> call.tombstone(Duration.ofDays(20));
        case "twice" -> call.maxAttempts(2);
        default -> {} // Not an option of every call.
      }
    }
    return call;
  }

  private String charge(Attempt attempt, List<String> flags) throws IOException {
    if (flags.contains("backoff")) {
      throw new RetryableException("busy", null, Duration.ofMinutes(1));
    }
    charges.add(flags.contains("keyed") ? attempt.downstreamKey("charge") : new Object());
    if (flags.contains("checkpoint")) {
      attempt.checkpoint("sent", new byte[0]);
    }
    if (flags.contains("throws")) {
      throw new IOException("timeout");
    }
    return attempt.reached() == null ? "paid" : attempt.reached().name();
  }

  private Enqueued enqueue(List<String> words) {
    String key = words.get(0);
    String body = words.get(1);
    return words.size() == 2
        ? onceward.enqueue("orders", key, body)
        : onceward.enqueue("orders", key, body, event -> event.stream(words.get(2)).sequence(1));
  }

  private static String describe(EnqueuedEvent event) {
    String address =
        String.join("|", event.namespace(), event.topic(), event.key(), event.stream());
    String body = new String(event.body(), StandardCharsets.UTF_8);
    return address + "|" + event.sequence().orElse(0) + "|" + event.contentType() + "|" + body;
  }
}
