/** Under `order: newer`, a failed event gives way to a newer one of its stream instead of blocking it. */
import { durationMs } from "../../base/units.ts";
import { type Entry, endOfSequence, runOf } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import { wantsType } from "../../domain/inbox/filter.ts";
import { lastErrorOf } from "../../domain/inbox/records.ts";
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
export async function dropIfSuperseded({ deps, inbox }: DispatchContext, { route, entry, head }: Queued) {
  const { queue, source, target } = route;
  try {
    const later = { streamId: head.position.streamId, cursor: endOfSequence(entry), limit: LOOKAHEAD };
    const { items } = await inbox.list(queue, "line", later);
    // An event that the target's filter may skip cannot replace this one.
    const isSent = ({ details: { type } }: EventHead) => (type ? wantsType(target, type) : target.events === undefined);
    if (!items.some((one) => one.head && maySupersede(one.entry, one.head) && isSent(one.head))) return false;
    const { address, outcome } = await findRecord(deps.store, queue, head.details);
    if (outcome.kind !== "found" || outcome.record.state !== "retryable") return false;
    const { attempts, token } = outcome.record;
    // Without attempts it has not failed, or was redriven. After its last one it becomes a dead letter.
    if (attempts === 0 || (target.max_attempts > 0 && attempts >= target.max_attempts)) return false;
    const retention = retentionOf(policies(deps, address), durationMs(source.remember));
    const { kind } = await deps.store.resolve(address, { resolution: "failed", result: undefined, token, retention });
    if (kind !== "resolved") return false;
    deps.inboxCounters.source(queue.source).queue(queue.target).deliveries.stale++;
    const fields = { ...logFieldsOf(route, head), cause: lastErrorOf(outcome.record) };
    deps.logger.info(fields, "dropped a stale event: it failed, and a newer one is queued");
    return true;
  } catch {
    return false;
  }
}
