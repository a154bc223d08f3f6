import { type FinishedRecord, isPresent, type RecordAsOf, type StoredRecord, type UnfinishedRecord } from "./record.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

export type GetOutcome =
  ({ readonly kind: "found" } & RecordAsOf<UnfinishedRecord | FinishedRecord>) | { readonly kind: "not_found" };

/** Reads a record at the store's current time. It changes nothing and extends no lease. */
export function decideGet(record: StoredRecord | undefined, context: TransitionContext): GetOutcome {
  const now = recordNow(record, context);
  return isPresent(record, now) ? { kind: "found", record, now } : { kind: "not_found" };
}
