/** Finds the outcomes that show a blocked stream, and reports them to the indexer. */
import type { RecordAddress } from "../../domain/address.ts";
import type { BeginCommand, BeginOutcome } from "../../domain/begin.ts";
import type { Blockage } from "../../domain/operator/blocked.ts";
import type { StoredRecord } from "../../domain/record.ts";
import type { Ordering } from "../../domain/stream.ts";
import type { ServiceDeps } from "../context.ts";

type Deps = Pick<ServiceDeps, "store" | "indexer">;

interface Gap {
  readonly epoch: bigint;
  readonly next: bigint;
  readonly sequence: bigint;
}

export function noteGap(deps: Deps, at: RecordAddress, gap: Gap, cause: Blockage["cause"] = "gap"): void {
  const { namespace, stream, operation, key } = at;
  const numbers = { epoch: String(gap.epoch), next: String(gap.next), sequence: String(gap.sequence) };
  deps.indexer.noteBlocked(namespace, { stream, cause, ...numbers, operation, key });
}

export function noteBlockingBegin(deps: Deps, at: RecordAddress, command: BeginCommand, outcome: BeginOutcome): void {
  if (outcome.kind === "gap" && command.ordering !== undefined) {
    const { streamEpoch: epoch, expectedSequence: next } = outcome;
    noteGap(deps, at, { epoch, next, sequence: command.ordering.sequence });
  } else if (outcome.kind === "unresolved" && outcome.record.state === "dead_lettered") {
    noteFailure(deps, at, outcome.record.ordering);
  } else if (command.ordering !== undefined) {
    noteLapsedReservation(deps, at, command.ordering, outcome);
  }
}

/** Reports a writer that waits for a crashed one. In the other modes, a newer event overtakes the crashed one. */
function noteLapsedReservation(deps: Deps, at: RecordAddress, ordering: Ordering, outcome: BeginOutcome): void {
  const { mode, sequence } = ordering;
  const isReserved =
    (mode === "exact" && outcome.kind === "stream_busy") || (mode === "strict_next" && outcome.kind === "conflict");
  if (!isReserved || outcome.leaseLeftMs > 0) return;
  const next = mode === "exact" ? sequence + 1n : sequence;
  noteGap(deps, at, { epoch: outcome.streamEpoch, next, sequence }, "reserved");
}

/** Receives the outcome of a call that tried to mark a record as failed. */
export type FailureNote = (outcome: { readonly kind: string; readonly record?: StoredRecord }) => void;

/**
 * Reads the record's ordering, and returns a function that reports the stream as blocked if the record then fails. Call
 * `expectFailure` before marking a stream's record as failed, because a finished record no longer stores its ordering.
 * Never rejects.
 */
export async function expectFailure(deps: Deps, at: RecordAddress): Promise<FailureNote> {
  const found = await deps.store.get(at).catch(() => undefined);
  const ordering = found?.kind === "found" && "ordering" in found.record ? found.record.ordering : undefined;
  return ({ record }) => {
    if (record?.state === "failed") noteFailure(deps, at, ordering);
  };
}

function noteFailure(deps: Deps, at: RecordAddress, ordering: Ordering | undefined): void {
  if (ordering?.mode !== "strict_next" || ordering.onTerminalFailure !== "block") return;
  noteGap(deps, at, { ...ordering, next: ordering.sequence }, "failed");
}
