package io.github.onceward;

/**
 * One instance of a workflow. Each step runs once, so a restarted workflow resumes after its last
 * finished step. The options apply to all its steps. Set a {@link #retention} that outlasts a held
 * step: the workflow can resume only while its earlier results are stored.
 */
public final class Workflow extends CallOptions<Workflow> {
  private final Calls calls;
  private final String name;
  private final String instance;

  Workflow(Calls calls, Settings settings, String name, String instance) {
    super(settings);
    this.calls = calls;
    this.name = name;
    this.instance = instance;
    settings.workflow = name;
    settings.steps = new CallGroup();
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
