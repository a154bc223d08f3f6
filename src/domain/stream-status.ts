import { type DurationMs, type EpochMs, timeLeft } from "../base/units.ts";
import { type Reservation, type Stream, streamNow } from "./stream.ts";

/** The current position of a stream, as callers see it. */
export interface StreamStatus extends Pick<Stream, "epoch" | "last" | "tiebreak" | "updatedAt"> {
  readonly reservation: (Pick<Reservation, "sequence" | "revoked"> & { readonly leaseLeftMs: DurationMs }) | undefined;
}

/** Returns undefined for an unknown stream. A revoked reservation is included while it still blocks other records. */
export function streamStatus(stream: Stream | undefined, storeNow: EpochMs): StreamStatus | undefined {
  if (stream === undefined) return undefined;
  const { epoch, last, tiebreak, updatedAt, reservation: held } = stream;
  const leaseLeftMs = timeLeft(held?.until ?? storeNow, streamNow(stream, storeNow));
  const isVisible = held !== undefined && (leaseLeftMs > 0 || !held.revoked);
  const reservation = isVisible ? { sequence: held.sequence, revoked: held.revoked, leaseLeftMs } : undefined;
  return { epoch, last, tiebreak, updatedAt, reservation };
}
