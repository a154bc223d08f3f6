/**
 * With `tombstones: compact` (off by default), a succeeded record whose result has expired is reduced to the fields
 * that later calls need. `redis/scripts/record/store-tombstone.lua` and `read-tombstone.lua` do the same on Redis.
 */

import { durationMs, type EpochMs } from "../base/units.ts";
import { hashedFingerprint } from "./fingerprint.ts";
import type { FinishedRecord, StoredRecord } from "./record.ts";
import { isFinished } from "./record.ts";
import { OMITTABLE, type Omittable, type StoredResult, unsentBody } from "./result.ts";

export function isCompact(record: StoredRecord): boolean {
  return record.state === "succeeded" && record.compaction === "done";
}

/** True if the record should be a compact tombstone by now. It counts as one even before the store has rewritten it. */
export function isDueForCompaction(
  record: StoredRecord,
  now: EpochMs,
): record is FinishedRecord & { readonly compaction: "pending" } {
  return record.state === "succeeded" && record.compaction === "pending" && now >= record.resultUntil;
}

/** The record as calls must see it at `now`: as a compact tombstone if that is due. */
export function reducedIfDue(record: StoredRecord | undefined, now: EpochMs): StoredRecord | undefined {
  return record !== undefined && isDueForCompaction(record, now) ? reduced(record) : record;
}

/** The compact tombstone of a succeeded record. */
export function reduced(record: FinishedRecord): FinishedRecord {
  const { address, token, attempts, maybeExecuted, finishedAt, expiresAt, fingerprint, result } = record;
  return {
    address,
    token,
    attempts,
    maybeExecuted,
    finishedAt,
    expiresAt,
    createdAt: finishedAt,
    updatedAt: finishedAt,
    resultUntil: finishedAt,
    duplicates: 0,
    traceparent: "",
    owner: "",
    retentionMs: durationMs(0),
    lastError: "",
    state: "succeeded",
    compaction: "done",
    fingerprint: fingerprint && hashedFingerprint(fingerprint),
    result: result && withoutContent(result),
  };
}

/** Removes a result's content, and records only which fields were present. */
export function withoutContent(result: StoredResult): StoredResult {
  return reducedResult(result.bodySize > 0, fieldsOf(result));
}

function fieldsOf({ metadata, reference, contentType, omitted }: StoredResult): Omittable[] {
  const present = { metadata: metadata.length > 0, reference: reference !== "", content_type: contentType !== "" };
  return OMITTABLE.filter((field) => present[field] || omitted.includes(field));
}

/** A result that records only which fields it had. If it had a body, `bodySize` is 1 and no body is stored. */
export function reducedResult(hadBody: boolean, omitted: readonly Omittable[]): StoredResult {
  const { size: bodySize, sha256: bodySha256 } = unsentBody(hadBody ? 1 : 0, new Uint8Array());
  return { body: undefined, contentType: "", metadata: [], reference: "", bodySize, bodySha256, omitted };
}

/** When the store's background cleanup must next compact or delete a record. */
export function dueTime(record: StoredRecord): EpochMs {
  return isFinished(record) && record.compaction === "pending" ? record.resultUntil : record.expiresAt;
}
