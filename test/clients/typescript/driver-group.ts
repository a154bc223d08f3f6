/** What the driver does for a `group`: the steps of one workflow object, or the inner calls of one attempt. */
import { setImmediate } from "node:timers/promises";
import { type OnceAttempt, type Onceward, Retryable } from "../../../clients/typescript/src/index.ts";

interface Member {
  readonly name: string;
  readonly key?: string;
  readonly part?: string;
  readonly child?: boolean;
  readonly retryable?: string;
  readonly meanwhile?: Member;
}

export interface AskedGroup {
  readonly operation: string;
  readonly within: "workflow" | "attempt";
  readonly calls: readonly Member[];
}

export function keyOf(attempt: OnceAttempt, part: string | undefined): string {
  return part === undefined ? attempt.downstreamKey : attempt.downstreamKeyOf(part);
}

export async function callGroup(client: Onceward, { operation, within, calls }: AskedGroup): Promise<object> {
  const warnings: string[] = [];
  const note = ({ message }: Error) => message.includes(operation) && warnings.push(message);
  const flow = client.workflow(operation, "k");
  let runs = 0;
  async function make(call: Member, outer?: OnceAttempt): Promise<void> {
    const effect = async () => {
      runs++;
      if (call.meanwhile !== undefined) await make(call.meanwhile, outer);
      if (call.retryable !== undefined) throw new Retryable(call.retryable);
      return "done";
    };
    const key = outer && (call.key ?? keyOf(outer, call.part));
    const made =
      key === undefined || call.child
        ? (key === undefined ? flow : client.workflow(operation, key)).step(call.name, effect)
        : client.once(`${operation}/${call.name}`, key, effect);
    await made.catch(() => {});
  }
  const makeAll = async (outer?: OnceAttempt) => {
    for (const call of calls) await make(call, outer);
  };
  process.on("warning", note);
  await (within === "workflow" ? makeAll() : client.once(operation, "k", makeAll));
  await setImmediate(); // A warning is emitted on the next tick.
  process.off("warning", note);
  return { effect_runs: runs, warnings: warnings.length, warning: warnings.join(" ") };
}
