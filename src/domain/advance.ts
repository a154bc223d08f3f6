import { type DurationMs, durationMs, type EpochMs, timeLeft } from "../base/units.ts";
import type { AuditWrite } from "./operator/audit.ts";
import { isAfter, type OrderingMode, positionOf, type Stream, startEpoch, streamAt, streamNow } from "./stream.ts";

/** Commits a sequence number of a stream directly, without an attempt or a record. */
export interface AdvanceCommand {
  readonly mode: OrderingMode;
  readonly sequence: bigint;
  /** In mode `exact`, the value that the stream's last committed sequence must have; 0 in the other modes. */
  readonly expected: bigint;
  /** The version of the stream's producer. A higher epoch restarts the stream, and a lower one is `fenced`. */
  readonly epoch: bigint;
  /** Decides between equal sequences in mode `last_write_wins`; 0 in the other modes. */
  readonly tiebreak: bigint;
  /** A unique id of this call, by which a retry is recognized. If it is empty, a retry gets the outcome `duplicate`. */
  readonly attemptId: string;
}

export interface AdvanceOutcome {
  /**
   * `duplicate`: this sequence was committed last. `stale`: the stream is past it. `gap`: an earlier sequence is
   * missing. `conflict`: `expected` does not match, or an attempt is running. `fenced`: the epoch is too low.
   */
  readonly kind: "advanced" | "duplicate" | "stale" | "gap" | "conflict" | "fenced";
  /** The last committed sequence after the call; -1 if the stream is still waiting for sequence 0. */
  readonly last: bigint;
  readonly streamEpoch: bigint;
  /** Remaining time of the lease of the running attempt that blocks the call, ms; 0 if there is none. */
  readonly leaseLeftMs: DurationMs;
}

/**
 * The decision about one change of a stream: the outcome, and the stream to store. Without `stream`, nothing changes.
 */
export interface StreamDecision<Outcome> {
  readonly outcome: Outcome;
  readonly stream?: Stream;
  readonly audit?: AuditWrite | undefined;
}

/** The first sequence of a stream that was created by Advance. */
export const ADVANCE_INITIAL = 1n;

/** Decides one Advance. The order of the checks is part of the API: see `proto/`. */
export function decideAdvance(
  stream: Stream | undefined,
  command: AdvanceCommand,
  storeNow: EpochMs,
): StreamDecision<AdvanceOutcome> {
  const now = streamNow(stream, storeNow);
  const { epoch, sequence, tiebreak, attemptId } = command;
  const known = stream ?? initialStream(command, now);
  if (epoch < known.epoch) return { outcome: outcome("fenced", known) };
  const raised = epoch > known.epoch;
  const current = raised ? startEpoch(known, epoch, ADVANCE_INITIAL, now) : known;
  if (sequence === current.last && tiebreak === current.tiebreak) {
    const own = attemptId !== "" && attemptId === current.advancedBy;
    return { outcome: outcome(own ? "advanced" : "duplicate", current) };
  }
  const reject = (kind: AdvanceOutcome["kind"], leaseLeftMs = durationMs(0)) => {
    const decision = { outcome: { ...outcome(kind, current), leaseLeftMs } };
    return raised ? { ...decision, stream: current } : decision;
  };
  const reason = rejectionReason(current, command);
  if (reason !== undefined) return reject(reason);
  const left = timeLeft(current.reservation?.until ?? now, now);
  if (left > 0) return reject("conflict", left);
  const next = { ...streamAt(sequence, epoch, now), tiebreak, advancedBy: attemptId };
  return { outcome: outcome("advanced", next), stream: next };
}

function rejectionReason(stream: Stream, command: AdvanceCommand): "stale" | "gap" | "conflict" | undefined {
  const { mode, sequence, expected } = command;
  if (mode === "exact") return expected === stream.last ? undefined : "conflict";
  if (mode === "strict_next" && sequence > stream.last + 1n) return "gap";
  const newer = mode === "last_write_wins" ? isAfter(command, positionOf(stream)) : sequence > stream.last;
  return newer ? undefined : "stale";
}

/** The stream that an Advance starts from when none is stored yet. */
function initialStream({ mode, sequence, epoch }: AdvanceCommand, now: EpochMs): Stream {
  const adopts = mode === "monotonic" || mode === "last_write_wins";
  return streamAt(adopts ? sequence - 1n : ADVANCE_INITIAL - 1n, epoch, now);
}

function outcome(kind: AdvanceOutcome["kind"], { last, epoch }: Stream): AdvanceOutcome {
  return { kind, last, streamEpoch: epoch, leaseLeftMs: durationMs(0) };
}
