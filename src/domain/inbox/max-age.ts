/** A target's `max_age`. It counts from the event's acceptance, because the delivery's record can expire. */
import type { StoredRecord } from "../record.ts";
import { LATE_REDRIVE_ADVICE } from "./advice.ts";

/** Starts the error of such a dead letter. It is stored in records, so it must never change. */
const TOO_OLD = "the event is older than max_age";

/** @param lastError why the delivery last failed, or empty */
export function tooOldError(lastError: string): string {
  if (isTooOldError(lastError)) return lastError;
  return `${TOO_OLD}${lastError && ` (last error: ${lastError})`}. ${LATE_REDRIVE_ADVICE}`;
}

export function isTooOldError(error: string): boolean {
  return error.startsWith(TOO_OLD);
}

/**
 * True if an operator has redriven the dead letter since the deadline, and no attempt has started since. A redrive of a
 * delivery with any other error does not count, because its operator has seen no warning.
 */
export function isRedrivenAfter(record: StoredRecord, deadlineMs: number): boolean {
  const isRedriven = record.state === "retryable" && record.endedBy === "resolved";
  return isRedriven && isTooOldError(record.lastError) && record.updatedAt >= deadlineMs;
}
