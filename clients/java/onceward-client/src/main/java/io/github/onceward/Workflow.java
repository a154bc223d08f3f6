package io.github.onceward;

/**
 * One run of several steps, each of which happens once. Started again, it goes on behind the last
 * step that ended. Its options hold for all of its steps.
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
    if (name.contains("/")) {
      settings.fault("a workflow name must not contain a slash: " + name);
    }
  }

  /** A step, whose operation is {@code workflow/step} and whose key is the instance. */
  public <T> Once<T> step(String step, Class<T> type) {
    return new Once<>(calls, settings.of(name + "/" + step, instance), type);
  }

  /** Runs a step, or returns what it returned before. */
  public <T, X extends Exception> T step(String step, Class<T> type, Effect<T, X> effect) throws X {
    return step(step, type).run(effect);
  }
}
