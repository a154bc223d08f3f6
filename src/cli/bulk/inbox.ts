/** Warns of changes to the records of inbox deliveries, which decide what happens to the events. */
import { isOperationOf } from "../../domain/inbox/operations.ts";
import type { Address } from "../../reconcile/bulk.ts";
import { type ChangeKind, INBOX_EFFECTS } from "../../reconcile/preview.ts";
import { printError } from "../exit.ts";
import type { CallSidecar } from "../sidecar.ts";

export function inboxWarning(kind: ChangeKind): string {
  return `This operation belongs to the inbox. ${INBOX_EFFECTS[kind]} To manage deliveries, use onceward inbox.`;
}

/** For a single record that was changed. It never rejects, because the change has been made. */
export async function warnIfInbox(
  call: CallSidecar,
  { namespace, operation }: Pick<Address, "namespace" | "operation">,
  kind: ChangeKind,
): Promise<void> {
  const { queues } = await call("InboxService/ListQueues", { namespace }).catch(() => ({ queues: [] }));
  if (isOperationOf(queues)(operation)) printError(`warning: ${inboxWarning(kind)}`);
}
