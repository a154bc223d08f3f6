/**
 * What operators are told about a record's latest attempt. A record keeps its error and its cause through later
 * attempts, and an old "connection refused" must not describe an attempt that crashed after its effect.
 */
import type { EpochMs } from "../../base/units.ts";
import { CAUSE_PREFIX } from "../cause.ts";
import { recordState, type StoredRecord, type UnfinishedRecord } from "../record.ts";

/** Whether the record waits for a decision, and its latest attempt ended without a Complete. */
function isUnreported(record: StoredRecord, now: EpochMs): record is UnfinishedRecord {
  return record.state === "dead_lettered" ? record.endedBy !== "retryable" : recordState(record, now) === "unknown";
}

/** The cause that the latest attempt saved, if that attempt has lapsed. Otherwise empty. */
export function latestCause(record: StoredRecord, now: EpochMs): string {
  if (!isUnreported(record, now)) return "";
  const { checkpoint, createdAt } = record;
  const startedAt = latestStart(record);
  if (startedAt === undefined || !checkpoint?.name.startsWith(CAUSE_PREFIX)) return "";
  // An earlier attempt can have saved its cause in the millisecond in which this one started.
  const isOwn = checkpoint.savedAt > startedAt || startedAt === createdAt;
  return isOwn ? checkpoint.name.slice(CAUSE_PREFIX.length) : "";
}

/** A dead letter has that time only in its history, which records from store format 1 lack. */
function latestStart(record: UnfinishedRecord): EpochMs | undefined {
  if (record.state === "in_progress") return record.startedAt;
  const last = record.extensions?.history.at(-1);
  return last?.token === record.token ? last.startedAt : undefined;
}

/** The record's last error, unless it is unknown or dead-lettered and an earlier attempt reported that error. */
export function latestError(record: StoredRecord, now: EpochMs): string {
  return isUnreported(record, now) ? "" : record.lastError;
}

/** An unknown or dead-lettered record without the error and the cause of earlier attempts. Others are unchanged. */
export function asLatestAttempt(record: StoredRecord, now: EpochMs): StoredRecord {
  if (record.state !== "dead_lettered" && record.state !== "in_progress") return record;
  if (recordState(record, now) === "in_progress") return record;
  const isStale = record.checkpoint?.name.startsWith(CAUSE_PREFIX) && latestCause(record, now) === "";
  return { ...record, lastError: latestError(record, now), checkpoint: isStale ? undefined : record.checkpoint };
}
