import { CallGroup } from "./call-groups.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { type OnceOptions, once } from "./once.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import { NotRun } from "./once-errors.ts";

/** The default `retentionMs` of a step. A workflow can resume only while the results of its earlier steps exist. */
const STEP_RETENTION_MS = 90 * 86_400_000;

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
      merged.retentionMs ??= STEP_RETENTION_MS;
      return once(client, { operation, key: instance, effect, options: merged, steps });
    },
  };
}
