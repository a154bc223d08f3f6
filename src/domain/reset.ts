import type { EpochMs } from "../base/units.ts";
import type { StreamDecision } from "./advance.ts";
import type { AuditWrite } from "./operator/audit.ts";
import { revokeReservation, type Stream, streamAt, streamNow } from "./stream.ts";

/** Sets a stream's last committed sequence to `to`, at an operator's request. Both Reset and Skip use it. */
export interface ResetCommand {
  /**
   * The last committed sequence that the operator saw. If it has changed, the outcome is `conflict`. Undefined if the
   * stream was not stored, or was still waiting for sequence 0.
   */
  readonly expectedLast: bigint | undefined;
  readonly to: bigint;
  /** The new epoch (the version of the stream's producer). Undefined keeps the current one, or 0 for a new stream. */
  readonly epoch: bigint | undefined;
  /** Does not create a stream that is not stored. Skip sets this. */
  readonly onlyKnown: boolean;
  /** The audit log entry. It is stored atomically with the change, and only if something changes. */
  readonly audit?: AuditWrite | undefined;
}

export interface ResetOutcome {
  readonly kind: "reset" | "conflict" | "not_found";
  /** The last committed sequence after the call; -1 if the stream is not stored or is waiting for sequence 0. */
  readonly last: bigint;
}

/**
 * Decides one Reset or Skip. An attempt that is running keeps blocking the stream's other records until its lease ends,
 * but its Complete no longer advances the stream.
 */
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
