/**
 * Keeps the finished steps and inner calls of unfinished work, whose retry would otherwise run them again. See
 * docs/adr/0047-keep-unresolved-records.md.
 */
import { setImmediate } from "node:timers/promises";
import { PART_RETENTION_MS } from "../base/limits.ts";
import { durationMs } from "../base/units.ts";
import type { RecordAddress } from "../domain/address.ts";
import { isFinished, type RecordAsOf } from "../domain/record.ts";
import type { CensusQuery, IdempotencyStore } from "../store/port.ts";

const DAY_MS = 86_400_000;
/** The age of an unfinished step from which the other steps are kept. Most steps finish sooner. */
export const STUCK_MS = DAY_MS;
/** A part is written again at most this often. */
const RENEW_MS = 7 * DAY_MS;

/**
 * The `workflow/` of the operation `workflow/step`; empty for any other. Only this name marks a step in the records of
 * every client. A gRPC method's name matches too. `POST /orders` does not.
 */
export function workflowOf({ operation }: Pick<RecordAddress, "operation">): string {
  return /^[^/]*[^/ ]\//.exec(operation)?.[0] ?? "";
}

/** Restarts the retention of a finished part. A shorter one than the default is the caller's choice, and stays. */
export async function keepPart(store: IdempotencyStore, { record, now }: RecordAsOf): Promise<void> {
  if (!isFinished(record) || record.retentionMs !== PART_RETENTION_MS) return;
  if (record.resultUntil - record.finishedAt < PART_RETENTION_MS) return; // Complete has shortened it
  const leftMs = record.resultUntil - now;
  if (leftMs <= PART_RETENTION_MS - RENEW_MS) await store.keepResult(record.address, durationMs(PART_RETENTION_MS));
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
  const stepsOf = Map.groupBy(operations.filter(isStep), (operation) => workflowOf({ operation }));
  if (stepsOf.size === 0) return [];
  const { records } = await store.list({ ...page, states: new Set(), olderThan: durationMs(0) });
  const keep = async (at: RecordAddress) => {
    const found = await store.get(at);
    if (found.kind === "found") await keepPart(store, found);
  };
  const results: PromiseSettledResult<unknown>[] = [];
  for (const { record } of records.filter(({ record, now }) => now - record.createdAt >= STUCK_MS)) {
    const others = otherSteps(record.address, stepsOf.get(workflowOf(record.address)) ?? []);
    results.push(...(await Promise.allSettled(others.map(keep))));
    await setImmediate(); // the embedded store reads synchronously, so calls would wait for the whole page
  }
  return results;
}

function isStep(operation: string): boolean {
  return workflowOf({ operation }) !== "";
}

/** The addresses of an instance's other steps, in the stream of this step and in none. */
function otherSteps(step: RecordAddress, operations: readonly string[]): RecordAddress[] {
  const others = operations.filter((operation) => operation !== step.operation);
  return [...new Set([step.stream, ""])].flatMap((stream) =>
    others.map((operation) => ({ ...step, operation, stream })),
  );
}
