import type { RedriveRequest__Output } from "../../api/gen/onceward/v1/RedriveRequest.ts";
import type { RedriveResponse } from "../../api/gen/onceward/v1/RedriveResponse.ts";
import { PART_RETENTION_MS } from "../../base/limits.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { runOf } from "../../domain/inbox/entry.ts";
import { isFinished, type StoredRecord } from "../../domain/record.ts";
import type { ListedEntry } from "../../store/inbox-port.ts";
import { isTooOldToRetry } from "../admin/too-old.ts";
import type { Caller } from "../caller.ts";
import { policies, retentionOf, type ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { type Action, audited, forAll, readAction } from "./action.ts";
import { deliveryRecord } from "./delivery-record.ts";
import { inboxOf, selectEntries, selectEntriesOf } from "./selection.ts";

const STATES = { WAITING: "waiting", DEAD: "dead" } as const;

interface Redrive extends Action {
  readonly allowOld: boolean;
}

type Prepared = "ready" | "skipped" | "too_old";

/**
 * Retries one page of deliveries now. It updates their records first, and then their queue entries. If the sidecar
 * crashes in between, the inbox's periodic recheck finds the updated records and makes the remaining entries due.
 */
export async function redrive(
  deps: ServiceDeps,
  request: RedriveRequest__Output,
  caller: Caller,
): Promise<RedriveResponse> {
  const fields = new FieldChecks();
  const action: Redrive = { ...readAction(fields, request, caller), allowOld: request.allowOld };
  const state = fields.choice("state", request.state, STATES, "dead");
  if (request.state === "PARKED" || request.state === "DELIVERED") fields.reject("state", "must be WAITING or DEAD");
  const { eventId } = request;
  if (!/^([\w-]{32})?$/.test(eventId)) fields.reject("event_id", "must be the 32 characters of an event id");
  fields.check();
  const inbox = await inboxOf(deps, action);
  if (inbox === undefined) return {};
  const { items, next } = await (eventId === ""
    ? selectEntries(inbox, state, action)
    : selectEntriesOf(inbox, state, { ...action, eventId }));
  const [prepare, kind] = state === "dead" ? ([resetRecord, "wake"] as const) : ([endBackoff, "hurry"] as const);
  const about = {
    selected: items.length,
    ...(state === "waiting" && { state }),
    ...(eventId && { event: eventId }),
    ...(action.allowOld && { allow_old: "true" as const }),
  };
  let tooOld = 0;
  const count = await audited(deps, action, { name: "redrive", ...about }, async (changed) => {
    await forAll(items, async (item) => {
      const prepared = await prepare(deps, action, item);
      if (prepared === "ready") changed.push(item.entry);
      if (prepared === "too_old") tooOld++;
    });
    if (action.dryRun || changed.length === 0) return;
    await inbox.step(action.queue, { results: changed.sort().map((entry) => ({ kind, entry })), count: 0 });
    // Close the target's circuit breaker. An open breaker would let only one of these deliveries through, as a probe.
    if (state === "waiting") deps.inbox.healthOf(action.queue)?.breaker.close();
  });
  return { count, nextPageToken: next, tooOld };
}

/**
 * Makes a dead letter's record retryable. It is skipped if the delivery cannot be retried: its event or record is
 * corrupt, or its record was resolved meanwhile.
 */
async function resetRecord(deps: ServiceDeps, action: Redrive, { entry, head }: ListedEntry): Promise<Prepared> {
  if (head === undefined) return "skipped";
  const { address, outcome } = await deliveryRecord(deps, action.queue, head, runOf(entry));
  if (outcome.kind === "not_found") {
    // The first attempt's time was in the record, so the age counts from the event's acceptance.
    return action.allowOld || deps.clock.now() - head.acceptedAt < PART_RETENTION_MS ? "ready" : "too_old";
  }
  if (outcome.kind !== "found" || isFinished(outcome.record)) return "skipped";
  if (!action.allowOld && isTooOldToRetry(outcome, policies(deps, address))) return "too_old";
  return action.dryRun || (await resolveRetry(deps, address, outcome.record)) !== "finished" ? "ready" : "skipped";
}

/**
 * Ends a delivery's backoff. It is skipped unless it has failed and waits for its retry. That retry would come without
 * an operator too, so its age needs no confirmation.
 */
async function endBackoff(deps: ServiceDeps, action: Action, { entry, head }: ListedEntry): Promise<Prepared> {
  if (head === undefined) return "skipped";
  const { address, outcome } = await deliveryRecord(deps, action.queue, head, runOf(entry));
  if (outcome.kind !== "found" || outcome.record.state !== "retryable") return "skipped";
  return action.dryRun || (await resolveRetry(deps, address, outcome.record)) === "resolved" ? "ready" : "skipped";
}

async function resolveRetry(deps: ServiceDeps, address: RecordAddress, { token }: StoredRecord) {
  const retention = retentionOf(policies(deps, address));
  return (await deps.store.resolve(address, { resolution: "retry", result: undefined, token, retention })).kind;
}
