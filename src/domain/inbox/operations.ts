/** Tells the records of inbox deliveries from all others. Also runs in the browser. */
import { UPSTREAM } from "../../base/limits.ts";

export interface QueueName {
  readonly source: string;
  readonly target: string;
}

/**
 * The operation of a queue's records.
 * @param run the name of a replay run, or empty
 */
export function operationOf({ source, target }: QueueName, run = ""): string {
  if (run !== "") return `${source}#${target}#${run}`;
  return target === UPSTREAM ? source : `${source}#${target}`;
}

/**
 * Returns a test for the operations of these queues, including their replays.
 * @param queues all queues of a namespace that are configured or have entries, as ListQueues returns them
 */
export function isOperationOf(queues: readonly QueueName[]): (operation: string) => boolean {
  const names = new Set(queues.map((queue) => operationOf(queue)));
  const replays = queues.map(({ source, target }) => `${source}#${target}#`);
  return (operation) => names.has(operation) || replays.some((prefix) => operation.startsWith(prefix));
}
