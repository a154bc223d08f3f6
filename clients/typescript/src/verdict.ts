/** What a consumer does with a message, given how its effect ended. */

import { Fatal, isRecorded, Retryable } from "./effect-errors.ts";
import type { NotRun, NotRunOutcome, NotStored, NotStoredOutcome } from "./once-errors.ts";

/** What to do with a message. `error` says why. */
export type Verdict =
  /** It is done with: its effect has happened, now or before, has failed for good, or is stale. */
  | { readonly action: "ack"; readonly error?: unknown }
  /** It has to be delivered again, after the delay. */
  | { readonly action: "later"; readonly delayMs: number; readonly error: unknown }
  /** Delivering it again does not help: put it where somebody looks. */
  | { readonly action: "dead"; readonly error: unknown };

/** The reason for a verdict. Besides these, it can be the outcome of a `NotRun` or `NotStored`. */
export type VerdictOutcome =
  /** The effect succeeded, now or earlier. */
  | "done"
  /** The effect threw `Fatal`, now or earlier. */
  | "failed"
  /** The effect threw `Retryable`. */
  | "retryable"
  /** The effect threw another error, so it may have happened. */
  | "unknown"
  | Exclude<NotRunOutcome, "resultGone">
  | NotStoredOutcome;

/** The result of `handle`. `outcome` is not enumerable, so code that compares whole verdicts is unaffected by it. */
export type Handled = Verdict & { readonly outcome: VerdictOutcome };

export type Later = Extract<Handled, { readonly action: "later" }>;

/** The delay where nothing better is known, ms. The next delivery is told how long the attempt may take. */
export const DELAY_MS_MIN = 1000;

export function handled(outcome: VerdictOutcome, verdict: Verdict): Handled {
  return Object.defineProperty(verdict, "outcome", { value: outcome }) as Handled;
}

export function later(outcome: VerdictOutcome, error: unknown, delayMs = 0): Later {
  return handled(outcome, { action: "later", delayMs: Math.max(delayMs, DELAY_MS_MIN), error }) as Later;
}

/** A failure that is not recorded would hold up those behind it in a stream. */
export function ofEffect(error: unknown): Handled {
  if (error instanceof Retryable) return later("retryable", error, error.retryAfterMs);
  if (!(error instanceof Fatal)) return later("unknown", error);
  return isRecorded(error) ? handled("failed", { action: "ack", error }) : later("noAnswer", error);
}

/** Without an answer nobody else would end the attempt, and those behind it in a stream wait for that. */
export function ofStoring(error: NotStored): Handled {
  const { outcome } = error;
  if (outcome === "noAnswer" || outcome === "denied") return later(outcome, error);
  return handled(outcome, { action: "ack", error });
}

export function ofNotRun(error: NotRun): Handled {
  const { outcome } = error;
  switch (outcome) {
    case "resultGone":
      return handled("done", { action: "ack" });
    case "failed":
    case "stale":
      return handled(outcome, { action: "ack", error });
    case "mismatch":
    case "unresolved":
    case "conflict":
    case "refused":
      return handled(outcome, { action: "dead", error });
    default:
      return later(outcome, error, error.retryAfterMs);
  }
}
