/** Runs the effect of a queue message, with optional in-process retries. */

import { setTimeout as sleep } from "node:timers/promises";
import type { RetryComplete } from "./complete.ts";
import { OncewardError } from "./errors.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { callEffect, force } from "./lazy.ts";
import { type OnceCall, type OnceOptions, once } from "./once.ts";
import { NotRun, NotStored, notStored } from "./once-errors.ts";
import { currentParts, type Parts } from "./parts.ts";
import { checkReturned } from "./received.ts";
import { DELAY_MS_MIN, type Handled, handled, type Later, later, ofEffect, ofNotRun, ofStoring } from "./verdict.ts";

export interface HandleOptions extends OnceOptions {
  /**
   * Retries in this process instead of returning `later`, for this many ms (`Infinity` is allowed) or until `signal`
   * aborts. A `gap` is returned immediately. An effect that throws is retried with backoff if it is `repeatable` or has
   * `ask`. Otherwise its verdict is `dead`. Once the effect's outcome is known, only the Complete that stores the
   * outcome is retried. Default: no retries.
   */
  readonly retryForMs?: number | undefined;
}

/** The longest pause between retries, ms. */
const BACKOFF_MS_MAX = 60_000;

/** `once` for a message. The effect's return value is not stored. */
export async function handle(client: IdempotencyCalls, call: OnceCall<unknown>): Promise<Handled> {
  const { retryForMs = 0, ...options }: HandleOptions = call.options ?? {};
  if (typeof retryForMs !== "number" || !(retryForMs >= 0)) {
    return ofNotRun(new NotRun("refused", { cause: "retryForMs must be a number of milliseconds, 0 or more" }));
  }
  if (retryForMs === 0) return handleOnce(client, { ...call, options });
  const deadline = performance.now() + retryForMs;
  const wait = async (ms: number) => performance.now() + ms <= deadline && pauseFor(ms, options.signal);
  const retryComplete = completeRetries(() => wait(DELAY_MS_MIN));
  const tryOnce = () => handleOnce(client, { ...call, options, retryComplete });
  return withRetries(tryOnce, { ...options, wait: ({ delayMs }) => wait(delayMs) });
}

/** One try of `handle`. */
export async function handleOnce(client: IdempotencyCalls, call: OnceCall<unknown>): Promise<Handled> {
  let thrown: { readonly error: unknown; readonly parts: Parts | undefined } | undefined;
  const effect: OnceCall<void>["effect"] = async (attempt) => {
    try {
      checkReturned(await force(callEffect(call.effect, attempt)));
    } catch (error) {
      thrown = { error, parts: currentParts() };
      throw error;
    }
  };
  try {
    await once(client, { ...call, effect, options: { waitMs: 0, ...call.options } });
    return handled("done", { action: "ack" });
  } catch (error) {
    // Compare the errors, because `once` may throw a different error than the effect did. It throws `NotRun` instead if
    // the effect row in the database belongs to another message.
    if (thrown !== undefined && thrown.error === error)
      return thrown.parts?.hasForeignError ? later("unknown", error) : ofEffect(error);
    if (error instanceof NotStored) return ofStoring(error);
    return error instanceof NotRun ? ofNotRun(error) : later("unknown", error);
  }
}

/** Pauses after a verdict. Resolves to false to end the retries. */
type Wait = (verdict: Later) => Promise<boolean>;

interface Retries extends Pick<OnceOptions, "repeatable" | "ask" | "signal"> {
  readonly wait: Wait;
}

/** Repeats `tryOnce` while its verdict is `later` and a retry can help. Resolves to the last verdict. */
export async function withRetries(tryOnce: () => Promise<Handled>, retries: Retries): Promise<Handled> {
  const { repeatable, ask, signal, wait } = retries;
  let backoffMs = DELAY_MS_MIN;
  for (;;) {
    const verdict = await tryOnce();
    if (verdict.action !== "later" || verdict.outcome === "gap" || signal?.aborted || isClosed(verdict)) return verdict;
    let { delayMs, outcome, error } = verdict;
    if (hasThrown(verdict)) {
      if (!repeatable && ask === undefined) return handled(outcome, { action: "dead", error });
      delayMs = backoffMs;
      backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX);
    }
    const last = later(outcome, error, delayMs);
    if (!(await wait(last))) return last;
  }
}

/**
 * Returns a callback that keeps retrying a failed Complete. Starting over with Begin would not work: after an outage,
 * Begin would find the lease expired and the outcome unknown.
 */
export function completeRetries(wait: Wait): RetryComplete {
  return async (error) => {
    const verdict = ofStoring(notStored(error, undefined));
    return verdict.action === "later" && !isClosed(verdict) && wait(verdict);
  };
}

/**
 * Pauses for `delayMs`, but for at most a minute, because an operator may end a long backoff early. If the backoff
 * still applies after the pause, the next try gets the remaining delay from the sidecar.
 */
export function pauseFor(delayMs: number, signal: AbortSignal | undefined): Promise<boolean> {
  return pause(Math.min(delayMs, BACKOFF_MS_MAX), signal);
}

/** Resolves to false as soon as the signal aborts. */
export function pause(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
  return sleep(ms, true, { signal }).catch(() => false);
}

/** Whether the effect threw, as opposed to the sidecar returning an outcome that this client does not know. */
export function hasThrown({ outcome, error }: Handled): boolean {
  return outcome === "unknown" && !(error instanceof NotRun && error.outcome === "unknown");
}

/** Whether the application has closed the client, after which no retry can succeed. */
export function isClosed({ outcome, error }: Handled): boolean {
  const { cause } = Object(error);
  return outcome === "noAnswer" && cause instanceof OncewardError && cause.reason === "CLIENT_CLOSED";
}
