import type { RedriveRequest__Output } from "../../api/gen/onceward/v1/RedriveRequest.ts";
import type { RedriveResponse } from "../../api/gen/onceward/v1/RedriveResponse.ts";
import { runOf } from "../../domain/inbox/entry.ts";
import { isFinished } from "../../domain/record.ts";
import type { ListedEntry } from "../../store/inbox-port.ts";
import type { Caller } from "../caller.ts";
import { policies, retentionOf, type ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { type Action, audited, forAll, readAction } from "./action.ts";
import { deliveryRecord } from "./delivery-record.ts";
import { inboxOf, selectEntries } from "./selection.ts";

/** Retries one page of dead letters. Records change first: after a crash, the recheck wakes their entries. */
export async function redrive(
  deps: ServiceDeps,
  request: RedriveRequest__Output,
  caller: Caller,
): Promise<RedriveResponse> {
  const fields = new FieldChecks();
  const action = readAction(fields, request, caller);
  fields.check();
  const inbox = await inboxOf(deps, action);
  if (inbox === undefined) return {};
  const { items, next } = await selectEntries(inbox, "dead", action);
  const count = await audited(deps, action, { name: "redrive", selected: items.length }, async (changed) => {
    await forAll(items, async (item) => {
      if (await resetRecord(deps, action, item)) changed.push(item.entry);
    });
    if (action.dryRun || changed.length === 0) return;
    await inbox.step(action.queue, { results: changed.sort().map((entry) => ({ kind: "wake", entry })), count: 0 });
  });
  return { count, nextPageToken: next };
}

/** False if the delivery cannot be retried: its event or record is corrupt, or its record was resolved meanwhile. */
async function resetRecord(deps: ServiceDeps, action: Action, { entry, head }: ListedEntry): Promise<boolean> {
  if (head === undefined) return false;
  const { address, outcome } = await deliveryRecord(deps, action.queue, head, runOf(entry));
  if (outcome.kind !== "found") return outcome.kind === "not_found";
  if (isFinished(outcome.record)) return false;
  if (action.dryRun) return true;
  const retention = retentionOf(policies(deps, address));
  const { token } = outcome.record;
  const { kind } = await deps.store.resolve(address, { resolution: "retry", result: undefined, token, retention });
  return kind !== "finished";
}
