import { invariant } from "../base/assert.ts";
import { type EpochMs, type EpochUs, epochMs, type FencingToken, fencingToken, toEpochMs } from "../base/units.ts";
import type { Loss } from "./loss.ts";
import type { StreamContext } from "./stream.ts";

/**
 * What a transition (one atomic change of a record) knows about its store: the time, the last fencing token, and any
 * lost writes. A transition never reads a clock itself.
 */
export interface TransitionContext {
  readonly nowUs: EpochUs;
  /** The highest token that the store has issued. */
  readonly lastToken: FencingToken;
  /** The periods whose writes the store may have lost. */
  readonly losses: readonly Loss[];
  /** True if single records may disappear at any time without notice, as in a Redis that evicts. */
  readonly evicts?: boolean;
  /** The stream that the record belongs to; absent if the address has none. */
  readonly streamContext?: StreamContext;
}

/** The stream of a record that has an ordering. Such a record always has one. */
export function requireStream({ streamContext }: TransitionContext): StreamContext {
  invariant(streamContext !== undefined, "a record with an ordering has a stream");
  return streamContext;
}

/**
 * The current time for decisions about a record. It is never before the record's last change, so that a clock that
 * steps back cannot lengthen a lease or a backoff beyond its full duration. However, a lease or record that had expired
 * can become valid again after such a step, if no call has changed the record in between.
 */
export function recordNow(record: { readonly updatedAt: EpochMs } | undefined, context: TransitionContext): EpochMs {
  const now = toEpochMs(context.nowUs);
  return record === undefined ? now : epochMs(Math.max(record.updatedAt, now));
}

/**
 * The next fencing token: the store's time in µs, but always above both `lastToken` and the record's token. Using the
 * time keeps tokens increasing if the store loses `lastToken`. The two lower bounds keep them increasing if the clock
 * steps back.
 */
export function mintToken(
  record: { readonly token: FencingToken } | undefined,
  context: TransitionContext,
): FencingToken {
  let token = BigInt(context.nowUs);
  if (token <= context.lastToken) token = context.lastToken + 1n;
  if (record !== undefined && token <= record.token) token = record.token + 1n;
  return fencingToken(token);
}
