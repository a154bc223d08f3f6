import type { EpochMs } from "../base/units.ts";
import type { StreamDecision } from "./advance.ts";
import type { AuditWrite } from "./operator/audit.ts";
import { revokeReservation, type Stream, streamAt, streamNow } from "./stream.ts";

/** Sets where a stream continues, at an operator's request. */
export interface ResetCommand {
  /** The last sequence that the operator saw; undefined if the stream was unknown or had not reached sequence 0. */
  readonly expectedLast: bigint | undefined;
  readonly to: bigint;
  /** The new epoch; undefined keeps the current one, which is 0 for an unknown stream. */
  readonly epoch: bigint | undefined;
  /** Does nothing if the stream is unknown. Skip sets this. */
  readonly onlyKnown: boolean;
  /** Stored atomically with the change, if there is one. */
  readonly audit?: AuditWrite | undefined;
}

export interface ResetOutcome {
  readonly kind: "reset" | "conflict" | "not_found";
  /** The last committed sequence after the call; -1 before sequence 0, and for an unknown stream. */
  readonly last: bigint;
}

/** Decides one Reset or Skip. A running attempt still blocks other records, but no longer advances the stream. */
export function decideReset(
  stream: Stream | undefined,
  { expectedLast = -1n, to, epoch, onlyKnown, audit }: ResetCommand,
  storeNow: EpochMs,
): StreamDecision<ResetOutcome> {
  const last = stream?.last ?? -1n;
  if (stream === undefined && onlyKnown) return { outcome: { kind: "not_found", last } };
  if (expectedLast !== last) return { outcome: { kind: "conflict", last } };
  const now = streamNow(stream, storeNow);
  const next = {
    ...streamAt(to, epoch ?? stream?.epoch ?? 0n, now),
    reservation: stream && revokeReservation(stream, now),
  };
  return { outcome: { kind: "reset", last: to }, stream: next, audit };
}
