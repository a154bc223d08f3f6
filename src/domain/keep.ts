/** Removes the expiry that an unresolved record got from an earlier release, or from an earlier setting. */
import { addDuration } from "../base/units.ts";
import {
  type Decision,
  hasExpiry,
  isPresent,
  isUnresolved,
  type StoredRecord,
  UNFINISHED_RETENTION,
  UNTIL_RESOLVED,
} from "./record.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

/** `skipped`: the record is absent or resolved. */
export type KeepOutcome = { readonly kind: "kept" | "skipped" };

/** Decides one Keep. It changes only the expiry, so it neither fences a Resolve nor makes the record look newer. */
export function decideKeep(record: StoredRecord | undefined, context: TransitionContext): Decision<KeepOutcome> {
  if (!isPresent(record, recordNow(record, context)) || !isUnresolved(record)) return { outcome: { kind: "skipped" } };
  return { outcome: { kind: "kept" }, write: { ...record, expiresAt: addDuration(record.updatedAt, UNTIL_RESOLVED) } };
}

/**
 * True if the record is unresolved, and was stored with a retention of 30 days or more. A shorter retention was never a
 * default, so an operator wants that record to expire.
 */
export function needsKeeping(record: StoredRecord): boolean {
  if (!isUnresolved(record) || !hasExpiry(record)) return false;
  if (record.state === "dead_lettered") return record.expiresAt - record.updatedAt >= UNFINISHED_RETENTION;
  return record.expiresAt - (record.state === "retryable" ? record.retryAt : record.leaseUntil) >= UNFINISHED_RETENTION;
}
