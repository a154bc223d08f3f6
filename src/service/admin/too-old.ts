import { PART_RETENTION_MS } from "../../base/limits.ts";
import type { Policies } from "../../config/settings.ts";
import { isFinished, type RecordAsOf, type StoredRecord } from "../../domain/record.ts";

/** `workflow/step`. A gRPC method's name matches too, which at worst costs a confirmation. `POST /orders` does not. */
const STEP_OPERATION = /^[^/]*[^/ ]\//;

/**
 * True if an operator must confirm a retry of this record. A retry skips the finished parts of its work only while
 * their steps, inner calls and effect rows exist. Those can date from the first attempt, so the age counts from there.
 */
export function isTooOldToRetry({ record, now }: RecordAsOf, policy: Policies): boolean {
  return !isFinished(record) && now - record.createdAt >= partsKeptMs(record, policy);
}

/** The finished steps or inner calls before a held one are assumed to have its retention. */
function partsKeptMs({ address, extensions, retentionMs }: StoredRecord, policy: Policies): number {
  const isPart = extensions?.parent !== undefined || STEP_OPERATION.test(address.operation);
  if (!isPart) return PART_RETENTION_MS;
  return Math.min(Math.max(retentionMs || policy.retention, policy.tombstone_retention), PART_RETENTION_MS);
}
