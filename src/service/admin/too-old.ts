import { PART_RETENTION_MS } from "../../base/limits.ts";
import type { Policies } from "../../config/settings.ts";
import { hadExpiry } from "../../domain/keep.ts";
import { isFinished, type RecordAsOf, type StoredRecord } from "../../domain/record.ts";
import { workflowOf } from "../finished-parts.ts";

/**
 * True if an operator must confirm a retry of this record. A retry skips the finished parts of its work only while
 * their steps, inner calls and effect rows exist. Those can date from the first attempt, so the age counts from there.
 */
export function isTooOldToRetry({ record, now }: RecordAsOf, policy: Policies): boolean {
  return !isFinished(record) && now - record.createdAt >= Math.min(partsKeptMs(record, policy), PART_RETENTION_MS);
}

function partsKeptMs(record: StoredRecord, policy: Policies): number {
  const keyMs = (retentionMs: number) => Math.max(retentionMs || policy.retention, policy.tombstone_retention);
  // The finished steps or inner calls before a held one are assumed to have its retention.
  if (record.extensions?.parent !== undefined || workflowOf(record.address) !== "") return keyMs(record.retentionMs);
  // The releases that gave a hold an expiry also gave its inner calls the namespace's retention.
  return hadExpiry(record) ? keyMs(0) : PART_RETENTION_MS;
}
