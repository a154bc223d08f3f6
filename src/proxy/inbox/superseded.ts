/** Under `order: newer`, a failed event gives way to a newer one of its stream instead of blocking it. */
import { durationMs } from "../../base/units.ts";
import { type Entry, endOfSequence, runOf } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import { wantsType } from "../../domain/inbox/filter.ts";
import { lastErrorOf } from "../../domain/inbox/records.ts";
import { comparableTo, isNanos } from "../../domain/inbox/time-unit.ts";
import { isLive } from "../../domain/record.ts";
import { policies, retentionOf } from "../../service/context.ts";
import { findRecord } from "../../service/inbox/find-record.ts";
import { logFieldsOf } from "./delivery.ts";
import type { DispatchContext, Route } from "./request.ts";

/** Entries of replay runs may come before the first regular one. */
const LOOKAHEAD = 10;

export interface Queued {
  readonly route: Route;
  readonly entry: Entry;
  readonly head: EventHead;
}

export function maySupersede(entry: Entry, { details }: EventHead): boolean {
  return details.order === "newer" && runOf(entry) === "";
}

/**
 * Resolves the record as failed if its last attempt failed and a higher sequence number is queued. The caller then
 * removes the entry. Never rejects: if the store is unavailable, the recheck tries again.
 */
export async function dropIfSuperseded(context: DispatchContext, queued: Queued): Promise<boolean> {
  try {
    if (!(await hasNewerEntry(context, queued)) || !(await endFailedRecord(context, queued))) return false;
    const { queue } = queued.route;
    context.deps.inboxCounters.source(queue.source).queue(queue.target).deliveries.stale++;
    return true;
  } catch {
    return false;
  }
}

/**
 * Ends the record of a stale event whose delivery had failed or was interrupted. A time in ns is queued behind a later
 * one in seconds, which therefore overtakes it without {@link dropIfSuperseded}. Never rejects.
 */
export async function endIfOvertaken(context: DispatchContext, queued: Queued): Promise<void> {
  const { entry, head } = queued;
  if (maySupersede(entry, head) && isNanos(head.position.sequence)) {
    await endFailedRecord(context, queued, { orInterrupted: true }).catch(() => false);
  }
}

async function hasNewerEntry({ inbox }: DispatchContext, { route, entry, head }: Queued): Promise<boolean> {
  const { queue, target } = route;
  const { streamId, sequence } = head.position;
  const { items } = await inbox.list(queue, "line", { streamId, cursor: endOfSequence(entry), limit: LOOKAHEAD });
  // An event that the target's filter may skip cannot replace this one.
  const isSent = ({ details: { type } }: EventHead) => (type ? wantsType(target, type) : target.events === undefined);
  // An earlier time in ns is queued behind a time in seconds.
  const isNewer = ({ position }: EventHead) => comparableTo(position.sequence, sequence) > sequence;
  return items.some((one) => one.head && maySupersede(one.entry, one.head) && isSent(one.head) && isNewer(one.head));
}

/** Resolves the record as failed if it waits for a retry. Returns whether it did. */
async function endFailedRecord(
  { deps }: DispatchContext,
  { route, head }: Queued,
  { orInterrupted = false } = {},
): Promise<boolean> {
  const { queue, source, target } = route;
  const { address, outcome } = await findRecord(deps.store, queue, head.details);
  if (outcome.kind !== "found") return false;
  const { record, now } = outcome;
  const isInterrupted = orInterrupted && record.state === "in_progress" && !isLive(record, now);
  if (record.state !== "retryable" && !isInterrupted) return false;
  const { attempts, token } = record;
  // Without attempts it has not failed, or was redriven. After its last one it becomes a dead letter.
  if (attempts === 0 || (target.max_attempts > 0 && attempts >= target.max_attempts)) return false;
  const retention = retentionOf(policies(deps, address), durationMs(source.remember));
  const { kind } = await deps.store.resolve(address, { resolution: "failed", result: undefined, token, retention });
  if (kind !== "resolved") return false;
  const fields = { ...logFieldsOf(route, head), cause: lastErrorOf(record) };
  deps.logger.info(fields, "dropped a stale event: it failed, and a newer one is queued");
  return true;
}
