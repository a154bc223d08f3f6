import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { type OnceOptions, once } from "./once.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import { NotRun } from "./once-errors.ts";

/** One run of several steps, each of which happens once. */
export interface Workflow {
  /**
   * Runs one step, or resolves to what it returned before: a workflow that is started again goes on where it had got
   * to. It is `once` with the operation `workflow/step` and the instance as its key.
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
  return {
    async step(step, effect, own) {
      if (name.includes("/")) {
        throw new NotRun("refused", { cause: `a workflow name must have no slash, but is ${JSON.stringify(name)}` });
      }
      const operation = `${name}/${step}`;
      return once(client, { operation, key: instance, effect, options: { ...options, ...own } });
    },
  };
}
