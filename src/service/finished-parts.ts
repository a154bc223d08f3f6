/**
 * Keeps the finished steps and inner calls of unfinished work, whose retry would otherwise run them again. See
 * docs/adr/0047-keep-unresolved-records.md.
 */
import { setImmediate } from "node:timers/promises";
import { PART_RETENTION_MS } from "../base/limits.ts";
import { durationMs } from "../base/units.ts";
import { within } from "../base/wait.ts";
import type { RecordAddress } from "../domain/address.ts";
import type { BeginCommand } from "../domain/begin.ts";
import { isFinished, type RecordAsOf } from "../domain/record.ts";
import type { CensusQuery, IdempotencyStore, StoreCall } from "../store/port.ts";
import type { Logger } from "../telemetry/logger.ts";

const DAY_MS = 86_400_000;
/** The age of an unfinished step from which the other steps are kept. Most steps finish sooner. */
export const STUCK_MS = DAY_MS;
/** A part is written again at most this often. */
const RENEW_MS = 7 * DAY_MS;
const KEPT_MS = durationMs(PART_RETENTION_MS);
/** How long a replay waits for that write, ms. A store whose writes hang must still replay. */
const REPLAY_WAIT_MS = 1000;

/**
 * The `workflow/` of the operation `workflow/step`; empty for any other. Only this name marks a step in the records of
 * every client. A gRPC method's name matches too. `POST /orders` does not.
 */
export function workflowOf({ operation }: Pick<RecordAddress, "operation">): string {
  return /^[^/]*[^/ ]\//.exec(operation)?.[0] ?? "";
}

/** True if a finished part's retention should restart. A shorter one than the default is the caller's choice. */
function isDue({ record, now }: RecordAsOf): boolean {
  if (!isFinished(record) || record.retentionMs !== PART_RETENTION_MS) return false;
  const isShortenedByComplete = record.resultUntil - record.finishedAt < PART_RETENTION_MS;
  const leftMs = record.resultUntil - now;
  return !isShortenedByComplete && leftMs > 0 && leftMs <= PART_RETENTION_MS - RENEW_MS;
}

/**
 * Restarts the retention of a replayed step or inner call, because its work may be unfinished and need it again.
 * Returns undefined if there is nothing to write. It never rejects: the next replay tries again.
 */
export function keepReplayedPart(
  { store, logger }: { readonly store: IdempotencyStore; readonly logger: Logger },
  { at, command }: StoreCall<BeginCommand>,
  replayed: RecordAsOf,
): Promise<unknown> | undefined {
  if (!isDue(replayed) || (command.parent === undefined && !isStep(at.operation))) return undefined;
  return within(store.keepResult(at, KEPT_MS), REPLAY_WAIT_MS).catch((error: unknown) => {
    logger.warn({ err: error, namespace: at.namespace }, "cannot restart the retention of a step or inner call");
  });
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
    if (found.kind === "found" && isDue(found)) await store.keepResult(at, KEPT_MS);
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
