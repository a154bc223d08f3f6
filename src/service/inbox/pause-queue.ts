import type { PauseQueueRequest__Output } from "../../api/gen/onceward/v1/PauseQueueRequest.ts";
import type { PauseQueueResponse } from "../../api/gen/onceward/v1/PauseQueueResponse.ts";
import type { ResumeQueueRequest__Output } from "../../api/gen/onceward/v1/ResumeQueueRequest.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { withAuditRows } from "../indexes/audit.ts";
import { readOperator } from "./action.ts";
import { inboxOf, readQueue } from "./selection.ts";

export function pauseQueue(deps: ServiceDeps, request: PauseQueueRequest__Output, caller: Caller) {
  return changePause(deps, "pause", request, caller);
}

/** Stores and audits a pause, or its end. */
async function changePause(
  deps: ServiceDeps,
  action: "pause" | "resume",
  request: PauseQueueRequest__Output,
  caller: Caller,
): Promise<PauseQueueResponse> {
  const fields = new FieldChecks();
  const queue = readQueue(fields, request);
  const { actor, credential, reason } = readOperator(fields, request, caller);
  fields.check();
  const inbox = (await inboxOf(deps, { queue, cursor: "" })) ?? (await deps.store.inbox.open());
  const { namespace, source: operation, target } = queue;
  const row = { namespace, operation, action, actor, credential: credential ?? "", reason, details: { target } };
  let outcome = "failed";
  try {
    const changed = await withAuditRows(
      deps,
      row,
      () => inbox.setPaused(queue, action === "pause"),
      (hasChanged) => ({ outcome: hasChanged ? "done" : "unchanged" }),
    );
    outcome = changed ? "done" : "unchanged";
    deps.inbox.nudge(queue);
    return { changed };
  } finally {
    const line = { audit: `inbox_${action}`, ...queue, outcome, actor, credential, reason };
    deps.logger.info(line, `an operator ${action}d a queue`);
  }
}

export function resumeQueue(deps: ServiceDeps, request: ResumeQueueRequest__Output, caller: Caller) {
  return changePause(deps, "resume", request, caller);
}
