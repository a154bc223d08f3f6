import { decideGet, type GetOutcome } from "./get.ts";
import {
  type Decision,
  type FinishedRecord,
  isFinished,
  type RecordAsOf,
  type StoredRecord,
  type UnfinishedRecord,
} from "./record.ts";
import { withoutContent } from "./tombstone.ts";
import type { TransitionContext } from "./transition-context.ts";

export type EraseOutcome =
  | { readonly kind: "erased" | "not_found" }
  /** Nothing was changed. Without its checkpoint, the next attempt would repeat steps that were already executed. */
  | ({ readonly kind: "unfinished" } & RecordAsOf<UnfinishedRecord>);

/** Decides one Erase. Only a finished record is erased, and it has no checkpoint. */
export function decideErase(record: StoredRecord | undefined, context: TransitionContext): Decision<EraseOutcome> {
  return eraseFound(decideGet(record, context));
}

/** The same decision for a record that was already read. */
export function eraseFound(found: GetOutcome): Decision<EraseOutcome> {
  if (found.kind === "not_found") return { outcome: found };
  const { record, now } = found;
  if (!isFinished(record)) return { outcome: { kind: "unfinished", record, now } };
  return { outcome: { kind: "erased" }, write: erased(record) };
}

/** The result then looks like a compact tombstone's, which every client and released build already handles. */
function erased(record: FinishedRecord): FinishedRecord {
  const { result, extensions } = record;
  return {
    ...record,
    result: result && withoutContent(result),
    lastError: "",
    extensions: extensions && { ...extensions, history: extensions.history.map((one) => ({ ...one, error: "" })) },
  };
}
