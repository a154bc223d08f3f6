/**
 * Wakes entries whose stream or record was changed from outside, such as by `resolve` or `sequence skip`,
 * and discards dead letters whose records are about to expire under `unfinished_retention`.
 */

import { durationMs } from "../../base/units.ts";
import { keepsUnresolved } from "../../config/settings.ts";
import { runOf } from "../../domain/inbox/entry.ts";
import { withoutResponse } from "../../domain/inbox/response.ts";
import { isLive, type RecordAsOf } from "../../domain/record.ts";
import { policies, retentionOf } from "../../service/context.ts";
import { findRecord } from "../../service/inbox/find-record.ts";
import { type EntryResult, type EntryState, LIST_SCAN_MAX } from "../../store/inbox-port.ts";
import { logFieldsOf } from "./delivery.ts";
import type { DispatchContext, Route } from "./request.ts";
import { dropIfSuperseded, maySupersede, type Queued } from "./superseded.ts";

const PAGE_SIZE = 100;
/** Pages grow so that a pass over a large set takes at most this many rechecks, well within the expiry margin. */
const PAGES_MAX = 300;
/** How long before its record expires a dead letter is discarded, ms. */
const EXPIRY_MARGIN_MS = 3_600_000;

type Verdict = Promise<"wake" | "hurry" | "done" | undefined>;

/** Checks one page of a queue's entries. Returns the next cursor, which is empty after the last page. */
export async function recheck(
  context: DispatchContext,
  route: Route,
  { set, size, cursor }: { readonly set: EntryState; readonly size: number; readonly cursor: string },
): Promise<string> {
  const { inbox, deps } = context;
  const limit = Math.min(Math.max(PAGE_SIZE, Math.ceil(size / PAGES_MAX)), LIST_SCAN_MAX);
  const page = await inbox.list(route.queue, set, { limit, cursor });
  const check = { waiting: checkWaiting, parked: checkParked, dead: checkDead }[set];
  // One unavailable shard must not stop the entries whose records are on the others.
  const settled = await Promise.allSettled(
    page.items.map(async ({ entry, head }): Promise<EntryResult[]> => {
      const kind = head && (await check(context, { route, entry, head }));
      return kind === undefined ? [] : [{ kind, entry }];
    }),
  );
  const results = settled.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
  if (results.length > 0) {
    await inbox.step(route.queue, { results, count: 0 });
    deps.inbox.nudge(route.queue);
  }
  return page.next;
}

async function checkWaiting(context: DispatchContext, queued: Queued): Verdict {
  const { route, entry, head } = queued;
  const { outcome } = await findRecord(context.deps.store, route.queue, head.details, runOf(entry));
  if (outcome.kind !== "found") return "hurry";
  const { record } = outcome;
  if (record.state === "in_progress") return undefined;
  if (record.state !== "retryable" || record.endedBy === "resolved") return "hurry";
  // The newer event may have arrived just as the attempt ended.
  return maySupersede(entry, head) && (await dropIfSuperseded(context, queued)) ? "done" : undefined;
}

async function checkParked({ deps: { store } }: DispatchContext, { route, entry, head }: Queued): Verdict {
  const { address, outcome } = await findRecord(store, route.queue, head.details, runOf(entry));
  if (outcome.kind === "found" && outcome.record.state !== "retryable") return "wake";
  const stream = await store.sequences.read(address);
  if (stream === undefined && route.target.unknown_streams === "adopt") return "wake";
  return head.position.sequence <= (stream?.last ?? 0n) + 1n ? "wake" : undefined;
}

async function checkDead({ deps }: DispatchContext, { route, entry, head }: Queued): Verdict {
  const { address, outcome } = await findRecord(deps.store, route.queue, head.details, runOf(entry));
  // The record may have expired under an earlier release's date, or been lost. Only a redrive may send the event then.
  if (outcome.kind !== "found") return undefined;
  if (!needsOperator(outcome)) return "wake";
  const { record, now } = outcome;
  const retention = retentionOf(policies(deps, address), durationMs(route.source.remember));
  if (record.expiresAt - now > Math.min(EXPIRY_MARGIN_MS, retention.unresolved / 2)) return undefined;
  if (keepsUnresolved(deps.settings, address.namespace)) {
    // The date is from an earlier release or setting, and the census has not removed it yet.
    await deps.store.keep(address);
    return undefined;
  }
  const command = { resolution: "failed", result: undefined, token: record.token, retention } as const;
  if ((await deps.store.resolve(address, command)).kind !== "resolved") return undefined;
  deps.inboxCounters.source(route.queue.source).queue(route.queue.target).deliveries.expired++;
  const fields = { ...logFieldsOf(route, head), cause: withoutResponse(record.lastError) };
  deps.logger.error(fields, "discarded a dead letter because its record was about to expire (unfinished_retention)");
  return "done";
}

/** True if a Begin would return UNRESOLVED. */
function needsOperator({ record, now }: RecordAsOf): boolean {
  if (record.state === "in_progress") return record.lapsePolicy === "hold" && !isLive(record, now);
  return record.state === "dead_lettered";
}
