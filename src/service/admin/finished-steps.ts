/**
 * Keeps the keys of a workflow's finished steps while one of its steps is unfinished. The next call of the workflow
 * would otherwise run them again. See docs/adr/0047-keep-unresolved-records.md.
 */
import { durationMs } from "../../base/units.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { isFinished } from "../../domain/record.ts";
import type { CensusQuery, IdempotencyStore } from "../../store/port.ts";

const DAY_MS = 86_400_000;
/** The age of an unfinished step from which the other steps are kept. Most steps finish sooner. */
export const STUCK_MS = DAY_MS;
/** A key that has less than half of this time left gets all of it. */
const KEPT_MS = durationMs(30 * DAY_MS);

/**
 * The `workflow/` of the operation `workflow/step`; empty for any other. Only this name marks a step in the records of
 * every client. A gRPC method's name matches too, which at worst keeps a key for longer. `POST /orders` does not.
 */
export function workflowOf({ operation }: Pick<RecordAddress, "operation">): string {
  return /^[^/]*[^/ ]\//.exec(operation)?.[0] ?? "";
}

/**
 * Keeps the other steps of the unfinished steps on one page of a census.
 * @param operations all that the namespace is known to have
 */
export async function keepFinishedSteps(
  store: IdempotencyStore,
  page: CensusQuery,
  operations: readonly string[],
): Promise<PromiseSettledResult<unknown>[]> {
  const stepsOf = Map.groupBy(operations, (operation) => workflowOf({ operation }));
  stepsOf.delete("");
  if (stepsOf.size === 0) return [];
  const { records } = await store.list({ ...page, states: new Set(), olderThan: durationMs(0) });
  const results: PromiseSettledResult<unknown>[] = [];
  for (const { record, now } of records) {
    const { address, createdAt } = record;
    const steps = (now - createdAt >= STUCK_MS && stepsOf.get(workflowOf(address))) || [];
    const others = steps.filter((operation) => operation !== address.operation);
    results.push(...(await Promise.allSettled(others.map((operation) => keepStep(store, { ...address, operation })))));
  }
  return results;
}

async function keepStep(store: IdempotencyStore, at: RecordAddress): Promise<void> {
  const found = await store.get(at);
  if (found.kind !== "found" || !isFinished(found.record)) return;
  const { expiresAt, resultUntil, result } = found.record;
  if (expiresAt - found.now < KEPT_MS / 2) await store.keepKey(at, KEPT_MS);
  // A small result is stored inside its record, which was meant to expire with it.
  if (found.now >= resultUntil && result?.body?.length) await store.erase(at);
}
