/** Says what changing the record of an inbox delivery does to its event. */
import type { VNode } from "preact";
import { isOperationOf } from "../../src/domain/inbox/operations.ts";
import { type ChangeKind, INBOX_EFFECTS } from "../../src/reconcile/preview.ts";
import { call, type Messages } from "../lib/api.ts";
import { useQuery } from "../lib/query.ts";
import { href } from "../lib/route.ts";
import { Notice } from "./layout.tsx";

export function InboxWarning({ kind }: { readonly kind: ChangeKind }): VNode {
  return (
    <Notice tone="warn">
      <strong>This operation belongs to the inbox.</strong> {INBOX_EFFECTS[kind]} To manage deliveries, use the{" "}
      <a href={href("inbox")}>Inbox pages</a>.
    </Notice>
  );
}

interface Props {
  readonly address: Messages["RecordAddress"] | undefined;
  readonly kind: ChangeKind;
}

/** Empty for any other record. */
export function WarningIfInbox({ address, kind }: Props): VNode | null {
  const { namespace, operation = "" } = address ?? {};
  const { data } = useQuery(
    namespace,
    ({ signal }) => call("InboxService/ListQueues", { namespace }, { signal }),
    "once",
  );
  return isOperationOf(data?.queues ?? [])(operation) ? <InboxWarning kind={kind} /> : null;
}
