/** Removes the expiry that an unresolved record got from an earlier release, or from an earlier setting. */
import { addDuration } from "../base/units.ts";
import {
  type Decision,
  hasExpiry,
  isPresent,
  isUnresolved,
  KEPT_LATER,
  type StoredRecord,
  UNFINISHED_RETENTION,
} from "./record.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

/** `skipped`: nothing was changed. */
export type KeepOutcome = { readonly kind: "kept" | "skipped" };

/** Decides one Keep. It changes only the expiry, so it neither fences a Resolve nor makes the record look newer. */
export function decideKeep(record: StoredRecord | undefined, context: TransitionContext): Decision<KeepOutcome> {
  if (!isPresent(record, recordNow(record, context)) || !isUnresolved(record)) return { outcome: { kind: "skipped" } };
  return { outcome: { kind: "kept" }, write: { ...record, expiresAt: addDuration(record.updatedAt, KEPT_LATER) } };
}

/** True if the record is unresolved and was stored with an expiry, as every release up to 0.11.0 did. */
export function hadExpiry(record: StoredRecord): boolean {
  return isUnresolved(record) && record.expiresAt - record.updatedAt <= KEPT_LATER;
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
