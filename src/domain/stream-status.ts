import { type DurationMs, type EpochMs, timeLeft } from "../base/units.ts";
import { type Reservation, type Stream, streamNow } from "./stream.ts";

/** The current position of a stream, as callers see it. */
export interface StreamStatus extends Pick<Stream, "epoch" | "last" | "tiebreak" | "updatedAt"> {
  /** The sequence number that an attempt has reserved and not yet committed, if there is one. */
  readonly reservation: (Pick<Reservation, "sequence" | "revoked"> & { readonly leaseLeftMs: DurationMs }) | undefined;
}

/**
 * Returns undefined if the stream is not stored. A reservation that was revoked (by Reset, Skip or a higher epoch) is
 * included only until its lease ends, because it blocks other records for that long.
 */
export function streamStatus(stream: Stream | undefined, storeNow: EpochMs): StreamStatus | undefined {
  if (stream === undefined) return undefined;
  const { epoch, last, tiebreak, updatedAt, reservation: held } = stream;
  const leaseLeftMs = timeLeft(held?.until ?? storeNow, streamNow(stream, storeNow));
  const isVisible = held !== undefined && (leaseLeftMs > 0 || !held.revoked);
  const reservation = isVisible ? { sequence: held.sequence, revoked: held.revoked, leaseLeftMs } : undefined;
  return { epoch, last, tiebreak, updatedAt, reservation };
}
