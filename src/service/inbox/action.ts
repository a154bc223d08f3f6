/** What Redrive, Discard and Replay share: their fields, and the audit log. */

import type { RedriveRequest__Output } from "../../api/gen/onceward/v1/RedriveRequest.ts";
import { ERROR_BYTES_MAX, OWNER_BYTES_MAX, STREAM_BYTES_MAX } from "../../base/limits.ts";
import { truncateUtf8 } from "../../base/text.ts";
import { type Entry, eventIdIn } from "../../domain/inbox/entry.ts";
import { auditedCredential } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import type { FieldChecks } from "../field-checks.ts";
import { withAuditRows } from "../indexes/audit.ts";
import { readSelection, type Selected } from "./selection.ts";

export interface Action extends Selected {
  /** The stream as the request names it. */
  readonly stream: string;
  readonly reason: string;
  readonly actor: string;
  readonly credential: string | undefined;
  readonly dryRun: boolean;
}

const MESSAGES = {
  redrive: "an operator redrove dead letters",
  discard: "an operator discarded deliveries",
  replay: "an operator replayed events",
} as const;

interface About {
  readonly name: keyof typeof MESSAGES;
  /** How many queue entries (deliveries) the action may change. With 0, no audit row is written. */
  readonly selected: number;
  readonly state?: string;
  readonly run?: string;
  readonly event?: string;
  readonly allow_old?: "true";
}

type ActionRequest = Omit<RedriveRequest__Output, "state" | "eventId" | "allowOld">;

export function readAction(fields: FieldChecks, request: ActionRequest, caller: Caller): Action {
  return {
    ...readSelection(fields, request),
    stream: truncateUtf8(request.stream, STREAM_BYTES_MAX),
    ...readOperator(fields, request, caller),
    dryRun: request.dryRun,
  };
}

/** Who acts, and why. */
export function readOperator(
  fields: FieldChecks,
  request: Pick<ActionRequest, "reason" | "actor">,
  { identity }: Caller,
): Pick<Action, "reason" | "actor" | "credential"> {
  return {
    reason: fields.text("reason", request.reason, { min: 0, max: ERROR_BYTES_MAX }),
    actor: fields.text("actor", request.actor, { min: 0, max: OWNER_BYTES_MAX }),
    credential: auditedCredential(identity),
  };
}

/**
 * Runs an action and audits it, even if it fails halfway. Its log line names events by id, because keys are never
 * logged.
 * @param work adds each entry that it changes, or would change in a dry run, to `changed`
 * @returns the number of those entries
 */
export async function audited(
  deps: ServiceDeps,
  action: Action,
  { name, selected, ...about }: About,
  work: (changed: Entry[]) => Promise<void>,
): Promise<number> {
  const { queue, streamId: stream, fromMs, toMs, dryRun, actor, credential, reason } = action;
  const changed: Entry[] = [];
  let outcome = "failed";
  try {
    if (dryRun || selected === 0) await work(changed);
    else {
      const { namespace, source: operation, target } = queue;
      const subject = { namespace, operation, stream: action.stream, key: action.key ?? "" };
      const details = { target, ...about, from_ms: fromMs, to_ms: toMs, selected };
      const row = { ...subject, action: name, actor, credential: credential ?? "", reason, details };
      const describe = () => ({ details: { count: changed.length } });
      await withAuditRows(deps, row, () => work(changed), describe);
    }
    outcome = dryRun ? "dry_run" : "done";
    return changed.length;
  } finally {
    const events = dryRun ? undefined : changed.map(eventIdIn);
    const result = { outcome, count: changed.length, events, actor, credential, reason };
    const done = name === "redrive" && about.state ? "an operator retried waiting deliveries" : MESSAGES[name];
    const message = dryRun ? `an operator made a dry run of ${name}` : done;
    deps.logger.info({ audit: `inbox_${name}`, ...queue, stream, fromMs, toMs, ...about, ...result }, message);
    if (!dryRun) deps.inbox.nudge(queue);
  }
}

/** Like `Promise.all`, but waits for every item before it rejects, so that the audit line is complete. */
export async function forAll<Item>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
  const failed = (await Promise.allSettled(items.map(work))).find((result) => result.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}
