/** Builds the error messages for a Begin that started no attempt. */
import type { BeginOptions } from "./arguments.ts";
import type { BeginOutcome, OncewardRecord } from "./outcomes.ts";

/** Marks the options of a call whose caller has set no retry window. */
const IS_DEFAULT = Symbol.for("onceward.defaultWindow");

/** The default retry window of a repeatable call. Providers such as Stripe remember a key for 24 hours. */
export const REPEATABLE_WINDOW = { retryWindowMs: 23 * 3_600_000, [IS_DEFAULT]: true } as const;

const LONGER_WINDOW =
  ". That is the default with repeatable. If only an effect row protects the effect, set retryWindowMs to 0";

/**
 * Returns extra detail for the error message of a rejected Begin, such as the option that caused the rejection. Returns
 * undefined if there is nothing to add to the outcome.
 */
export function rejectionOf(outcome: BeginOutcome, options: BeginOptions): string | undefined {
  if (outcome.kind === "conflict") {
    if (options.ordering?.mode !== "exact") {
      const startsAtOne = options.ordering?.initial === undefined && options.ordering?.onUnknownStream !== "adopt";
      return startsAtOne && Number(options.ordering?.sequence) === 0
        ? "streams start at 1: if the source counts from 0, set ordering.initial to 0"
        : "its sequence number belongs to another key";
    }
    const { sequence } = options.ordering;
    return `the call has version ${sequence}, but the stream is at version ${outcome.expectedSequence}`;
  }
  if (outcome.kind !== "unresolved" || outcome.record === undefined) return undefined;
  const { address, state } = outcome.record;
  const place = `--namespace ${shellWord(address.namespace)} --operation ${shellWord(address.operation)}`;
  const listing = `\`onceward list ${place}\` shows its record`;
  const windowMs = retryWindowOf(options);
  const isLate = state === "deadLettered" && isPastWindow(outcome.record, windowMs);
  if (!isLate) return listing;
  return `the retry window of ${windowMs} ms has passed: ${listing}${IS_DEFAULT in options ? LONGER_WINDOW : ""}`;
}

/** The call's retry window, or else the sidecar's default, ms. */
export function retryWindowOf({ retryWindowMs }: BeginOptions): number {
  return retryWindowMs || 89 * 86_400_000;
}

export function hasDefaultWindow(options: BeginOptions): boolean {
  return !options.retryWindowMs || IS_DEFAULT in options;
}

/** Whether the record's last change came after the retry window. Both timestamps are from the store's clock. */
function isPastWindow({ createdAt, updatedAt }: OncewardRecord, windowMs: number): boolean {
  return createdAt !== undefined && updatedAt !== undefined && updatedAt - createdAt > windowMs;
}

function shellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * Returns the start of the error message. For `stale` and `conflict`, it adds that an earlier attempt may have run the
 * effect: the sidecar returns those outcomes without the key's record, so the client cannot rule that out.
 */
export function headlineOf(outcome: string): string {
  const isOvertaken = outcome === "stale" || outcome === "conflict";
  return `the effect was not run${isOvertaken ? " by this call, but an earlier attempt may have run it" : ""}`;
}

export const EARLIER_CALL = " (an earlier call may have run it)";

/** The note to append to a message if the effect may have run before, but the outcome's explanation does not say so. */
export function earlierCallNote(outcome: string): string {
  return ["mismatch", "noAnswer", "denied", "unknown"].includes(outcome) ? EARLIER_CALL : "";
}
