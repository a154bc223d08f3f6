import { CallGroup } from "./call-groups.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { type OnceOptions, once } from "./once.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import { NotRun } from "./once-errors.ts";
import { warnOnce } from "./warnings.ts";

const NO_RETENTION =
  "the workflow sets no retentionMs. By default it cannot resume after 24 hours, and runs finished steps again after " +
  "7 days. Set retentionMs to outlast a held step, such as 90 days, or to 0 for the namespace's value.";

/** One instance of a workflow. Each of its steps runs once, for as long as its record is retained. */
export interface Workflow {
  /**
   * Runs a step, or resolves to its stored result, so a restarted workflow resumes where it stopped. It calls `once`
   * with the operation `<workflow>/<step>` and the instance as the key, so each effect needs its own step name.
   */
  step<T>(
    name: string,
    effect: (attempt: OnceAttempt) => Promise<T> | T,
    options?: OnceOptions<NoInfer<T>>,
  ): Promise<T>;
}

interface WorkflowRun {
  readonly name: string;
  readonly instance: string;
  readonly options: OnceOptions;
}

export function workflow(client: IdempotencyCalls, { name, instance, options }: WorkflowRun): Workflow {
  const steps = new CallGroup();
  return {
    async step(step, effect, own) {
      if (name.includes("/")) {
        throw new NotRun("refused", { cause: `a workflow name must have no slash, but is ${JSON.stringify(name)}` });
      }
      const operation = `${name}/${step}`;
      const merged = { ...options, ...own };
      if (merged.retentionMs === undefined) warnOnce(name, "retention", NO_RETENTION);
      return once(client, { operation, key: instance, effect, options: merged, steps });
    },
  };
}
