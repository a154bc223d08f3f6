/** What becomes of a message of a queue once its effect was asked for. */

import { Fatal, isRecorded, Retryable } from "./effect-errors.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { isOfInnerRun } from "./inner-runs.ts";
import { force } from "./lazy.ts";
import { type OnceCall, once } from "./once.ts";
import { NotRun, NotStored } from "./once-errors.ts";

/** What to do with a message. `error` says why. */
export type Verdict =
  /** It is done with: its effect has happened, now or before, has failed for good, or is stale. */
  | { readonly action: "ack"; readonly error?: unknown }
  /** It has to be delivered again, after the delay. */
  | { readonly action: "later"; readonly delayMs: number; readonly error: unknown }
  /** Delivering it again does not help: put it where somebody looks. */
  | { readonly action: "dead"; readonly error: unknown };

/** The delay where nothing better is known, ms. The next delivery is told how long the attempt may take. */
const DELAY_MS_MIN = 1000;

/** `once` for a message. What the effect returns is not kept. */
export async function handle(client: IdempotencyCalls, call: OnceCall<unknown>): Promise<Verdict> {
  /** The error of the effect, and whether that of a `once` within it. */
  let thrown: { readonly error: unknown; readonly isInner: boolean } | undefined;
  const effect: OnceCall<void>["effect"] = async (attempt) => {
    try {
      await force(call.effect(attempt));
    } catch (error) {
      thrown = { error, isInner: isOfInnerRun(error) };
      throw error;
    }
  };
  try {
    await once(client, { ...call, effect, options: { waitMs: 0, ...call.options } });
    return { action: "ack" };
  } catch (error) {
    if (thrown !== undefined) return thrown.isInner ? later(error) : ofEffect(error);
    if (error instanceof NotStored) return ofStoring(error);
    return error instanceof NotRun ? ofNotRun(error) : later(error);
  }
}
function later(error: unknown, delayMs = 0): Verdict {
  return { action: "later", delayMs: Math.max(delayMs, DELAY_MS_MIN), error };
}

/** A failure that is not recorded would hold up those behind it in a stream. */
function ofEffect(error: unknown): Verdict {
  if (error instanceof Fatal && isRecorded(error)) return { action: "ack", error };
  return later(error, error instanceof Retryable ? error.retryAfterMs : undefined);
}

/** Without an answer nobody else would end the attempt, and those behind it in a stream wait for that. */
function ofStoring(error: NotStored): Verdict {
  return error.outcome === "noAnswer" || error.outcome === "denied" ? later(error) : { action: "ack", error };
}

function ofNotRun(error: NotRun): Verdict {
  switch (error.outcome) {
    case "resultGone":
      return { action: "ack" };
    case "failed":
    case "stale":
      return { action: "ack", error };
    case "mismatch":
    case "unresolved":
    case "conflict":
    case "refused":
      return { action: "dead", error };
    default:
      return later(error, error.retryAfterMs);
  }
}
