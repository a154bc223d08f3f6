/** Reads fields of the scripts' replies. Byte strings are Buffers; numbers beyond 2^31 are decimal strings. */
import { type DurationMs, durationMs, type FencingToken, fencingToken } from "../../../base/units.ts";
import type { NodeReply } from "../node.ts";

export function nodeReplyTag(reply: NodeReply): string {
  return String(reply[0]);
}

/** Reads a string; empty if there is none. */
export function textOf(field: unknown): string {
  return field === null || field === undefined ? "" : String(field);
}

/** Reads a token; 0 if there is none. */
export function tokenOf(field: unknown): FencingToken {
  return fencingToken(BigInt(textOf(field) || 0));
}

/**
 * Reads a time to live, ms. Redis returns a negative number for a missing key or one without expiry, which becomes 0.
 */
export function leftOf(field: unknown): number {
  return Math.max(0, Number(field));
}

/** Rounds the remaining time of a lease up, to at least 1 ms. */
export function atLeastOne(ms: number): DurationMs {
  return durationMs(Math.max(1, Math.ceil(ms)));
}

/** Returns the highest token; 0 if there is none. */
export function highest(tokens: Iterable<FencingToken>): FencingToken {
  let found = fencingToken(0n);
  for (const token of tokens) if (token > found) found = token;
  return found;
}

/** Returns the time that at least `majority` of these have left, ms; 0 if there are fewer. */
export function leftOnMajority(lefts: readonly number[], majority: number): number {
  return lefts.toSorted((a, b) => b - a)[majority - 1] ?? 0;
}
