package io.github.onceward;

import java.time.Duration;

/**
 * One instance of a workflow. Each step runs once, so a restarted workflow resumes after its last
 * finished step. The options apply to all its steps. It can resume while the results of its earlier
 * steps are stored: for 90 days, unless the client, the workflow or the step sets a {@link
 * #retention}.
 */
public final class Workflow extends CallOptions<Workflow> {
  private static final Duration STEP_RETENTION = Duration.ofDays(90);

  private final Calls calls;
  private final String name;
  private final String instance;

  Workflow(Calls calls, Settings settings, String name, String instance) {
    super(settings);
    this.calls = calls;
    this.name = name;
    this.instance = instance;
    settings.steps = new CallGroup();
    if (!settings.hasRetention) {
      retention(STEP_RETENTION);
    }
    if (name.contains("/")) {
      settings.fault("a workflow name must not contain a slash: " + name);
    }
  }

  /**
   * Creates the call for a step. Its operation is {@code workflow/step}, and its key is the
   * instance, so each effect needs its own step name.
   */
  public <T> Once<T> step(String step, Class<T> type) {
    return new Once<>(calls, settings.of(name + "/" + step, instance), type);
  }

  /** Runs a step, or returns its stored result. */
  public <T, X extends Exception> T step(String step, Class<T> type, Effect<T, X> effect) throws X {
    return step(step, type).run(effect);
  }
}
