import { addDuration, type DurationMs, latestOf } from "../base/units.ts";
import type { KeepOutcome } from "./keep.ts";
import { type Decision, type FinishedRecord, isFinished, type StoredRecord } from "./record.ts";
import { sameResult } from "./result.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

export interface KeepResultCommand {
  readonly forMs: DurationMs;
  /** The record with its body. A store reads a record without its separate body, but writes the two together. */
  readonly seen: FinishedRecord;
}

/** Keeps a result that has not expired, and its key, until at least `forMs` from now. */
export function decideKeepResult(
  record: StoredRecord | undefined,
  { forMs, seen }: KeepResultCommand,
  context: TransitionContext,
): Decision<KeepOutcome> {
  const now = recordNow(record, context);
  const resultUntil = addDuration(now, forMs);
  if (!isUnchanged(record, seen) || seen.resultUntil <= now || seen.resultUntil >= resultUntil) {
    return { outcome: { kind: "skipped" } };
  }
  const expiresAt = latestOf(record.expiresAt, resultUntil);
  return { outcome: { kind: "kept" }, write: { ...record, result: seen.result, resultUntil, expiresAt } };
}

/** False if the record was forgotten, erased or kept since it was seen. */
function isUnchanged(record: StoredRecord | undefined, seen: FinishedRecord): record is FinishedRecord {
  const isSame = record !== undefined && isFinished(record) && record.resultUntil === seen.resultUntil;
  return isSame && sameResult(record.result, seen.result);
}
