/** The rows of the index of blocked streams. A row is the stream's id, its position, its cause and the rest in JSON. */
import type { EpochMs } from "../../base/units.ts";
import type { StreamStatus } from "../stream-status.ts";

/** A stream that was seen waiting. Its 64-bit numbers are decimal strings. */
export interface Blockage {
  readonly stream: string;
  /** `reserved`: another record's attempt has lapsed, and still has the reservation. */
  readonly cause: "gap" | "failed" | "reserved";
  readonly at: EpochMs;
  readonly epoch: string;
  /** The sequence that the stream waits for. */
  readonly next: string;
  /** The sequence, operation and key of the record that was rejected or failed. */
  readonly sequence: string;
  readonly operation: string;
  readonly key: string;
}

/** Returns the row, and the prefix of the rows that make it redundant. Any other cause says more than a gap. */
export function blockedRow(streamId: string, blockage: Blockage): { readonly row: string; readonly same: string } {
  const position = `${streamId}${blockage.epoch}:${blockage.next}:`;
  const withCause = position + blockage.cause;
  return { row: withCause + JSON.stringify(blockage), same: blockage.cause === "gap" ? position : withCause };
}

/** Undefined for a damaged row. */
export function parseBlockedRow(row: string): Blockage | undefined {
  try {
    const blockage: Blockage = JSON.parse(row.slice(row.indexOf("{")));
    return typeof blockage.stream === "string" ? blockage : undefined;
  } catch {
    return undefined;
  }
}

/** True if the stream is no longer blocked in this way. An unknown stream is still waiting for its first sequence. */
export function hasEnded({ cause, epoch, next }: Blockage, status: StreamStatus | undefined): boolean {
  if (cause === "reserved" && status?.reservation?.revoked !== false) return true;
  return status !== undefined && (String(status.epoch) !== epoch || String(status.last + 1n) !== next);
}
