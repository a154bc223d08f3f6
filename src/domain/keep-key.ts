import { addDuration, type DurationMs } from "../base/units.ts";
import type { KeepOutcome } from "./keep.ts";
import { type Decision, isFinished, isPresent, type StoredRecord } from "./record.ts";
import { type StoredResult, sameResult } from "./result.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

export interface KeepKeyCommand {
  readonly forMs: DurationMs;
  /** The record's result with its body. A store reads records without a separate body, but writes them with it. */
  readonly result: StoredResult | undefined;
}

/** Lets a finished key block duplicates for `forMs` from now, unless it already does. Its result ends as before. */
export function decideKeepKey(
  record: StoredRecord | undefined,
  { forMs, result }: KeepKeyCommand,
  context: TransitionContext,
): Decision<KeepOutcome> {
  const now = recordNow(record, context);
  const expiresAt = addDuration(now, forMs);
  const isDue = isPresent(record, now) && isFinished(record) && record.expiresAt < expiresAt;
  if (!isDue || !sameResult(record.result, result)) return { outcome: { kind: "skipped" } };
  return { outcome: { kind: "kept" }, write: { ...record, result, expiresAt } };
}
