/** The last attempts of a delivery, from its record alone. */
import type { DeliveryAttempt } from "../../api/gen/onceward/v1/DeliveryAttempt.ts";
import { type EpochMs, epochMs } from "../../base/units.ts";
import { connectionErrorOf } from "../../domain/inbox/records.ts";
import { parseError, RESPONSE_METADATA } from "../../domain/inbox/response.ts";
import { isFinished, isLive, type RecordAsOf, type StoredRecord } from "../../domain/record.ts";
import { isCompact } from "../../domain/tombstone.ts";
import { timestamp } from "../record-message.ts";

const LAPSED = { outcome: "UNKNOWN", error: "the sidecar stopped before it recorded a response" } as const;

/** Oldest first. */
export function lastAttempts({ record, now }: RecordAsOf): DeliveryAttempt[] {
  const history = record.extensions?.history ?? [];
  const lastFailed = history.findLast(({ ending }) => ending === "retryable");
  const attempts = history.map((attempt): DeliveryAttempt => {
    const { number, startedAt, endedAt, ending } = attempt;
    if (ending === "lapsed") return { number, ...LAPSED, ...times(startedAt) };
    // The history truncates errors, but the record has the last error in full.
    const error =
      attempt === lastFailed && record.lastError.startsWith(attempt.error) ? record.lastError : attempt.error;
    return { number, outcome: "FAILED", ...parseError(error), ...times(startedAt, endedAt) };
  });
  const isInHistory = history.at(-1)?.token === record.token && record.state !== "succeeded";
  const latest = isInHistory ? undefined : latestAttempt(record, now);
  // A record from store format 1 has no history, only the error of its last failure. Show that error as an earlier
  // attempt.
  if (lastFailed === undefined && record.lastError !== "" && latest?.outcome !== "FAILED") {
    attempts.unshift({ outcome: "FAILED", ...parseError(record.lastError) });
  }
  return latest === undefined ? attempts : [...attempts, latest];
}

/** Undefined if an operator's decision has overwritten the attempt's outcome. */
function latestAttempt(record: StoredRecord, now: EpochMs): DeliveryAttempt | undefined {
  const { attempts: number, token, createdAt, updatedAt } = record;
  if (record.state === "forgotten") return undefined;
  if (record.state === "in_progress") {
    return { number, ...(isLive(record, now) ? { outcome: "SENDING" } : LAPSED), ...times(record.startedAt) };
  }
  // The record does not store when an ended attempt started. But the fencing token is that time in µs, unless the
  // store's clock has stepped back, so the token is used, limited to the record's lifetime.
  const startedAt = epochMs(Math.max(createdAt, Math.min(Number(token / 1000n), updatedAt)));
  if (isFinished(record)) {
    const { metadata = [], omitted = [] } = record.result ?? {};
    const { status, [RESPONSE_METADATA]: response = "" } = Object.fromEntries(metadata);
    if (record.state === "failed" || (status === undefined && !omitted.includes("metadata"))) return undefined;
    const delivered = { number, outcome: "DELIVERED", status: Number(/^\d{3}$/.exec(status ?? "")), response } as const;
    return { ...delivered, ...times(startedAt, isCompact(record) ? undefined : record.finishedAt) };
  }
  const ended = times(startedAt, record.state === "retryable" ? updatedAt : undefined);
  if (record.endedBy === "retryable") return { number, outcome: "FAILED", ...parseError(record.lastError), ...ended };
  if (record.endedBy === "lapsed") return { number, ...LAPSED, ...ended };
  if (record.endedBy === "resolved") return undefined;
  return { outcome: "NOT_SENT", error: connectionErrorOf(record) || "the request was not sent", ...ended };
}

function times(startedAt: EpochMs, endedAt?: EpochMs): DeliveryAttempt {
  return { startedAt: timestamp(startedAt), ...(endedAt !== undefined && { durationMs: endedAt - startedAt }) };
}
