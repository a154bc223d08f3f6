/** Settles by the target what nobody else knows. */
import type { Address, BeginOptions } from "./arguments.ts";
import { completed } from "./complete.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { force } from "./lazy.ts";
import type { Maybe } from "./maybe.ts";
import { type OnceAttempt, onceAttempt } from "./once-attempt.ts";
import { NotRun, notRun } from "./once-errors.ts";
import { type Encoding, toJson } from "./once-json.ts";
import type { BeginOutcome } from "./outcomes.ts";
import type { RunError } from "./run.ts";

/** What a target knows of an effect. */
export type Fate<Result> =
  /** It has happened, and `result` is what the effect would have returned. */
  | { readonly happened: true; readonly result: Result }
  /**
   * It has not happened and cannot any more: it runs. A request of the crashed attempt may still be on its way: say
   * this only where the target would refuse it, or take it for the next one, as it does with the same key.
   */
  | { readonly happened: false };

/** Resolves to nothing where the target does not know. */
export type Ask<Result> = (attempt: OnceAttempt) => Maybe<Fate<Result> | undefined>;

interface Asking {
  readonly client: IdempotencyCalls;
  readonly address: Address;
  readonly encoding: Encoding;
  readonly options: BeginOptions & { readonly tombstoneRetentionMs?: number | undefined };
}

/** How long the next attempt has to wait after an effect that has not happened, ms: 0 would leave it to the sidecar. */
const RUNS_AFTER_MS = 1;

/**
 * Completes an attempt of unknown fate by what the target says. False where that is not what a run has ended with, or
 * the sidecar does not say which attempt it is.
 */
export async function isSettled({ client, address, options, encoding }: Asking, error: RunError, ask: Ask<unknown>) {
  const outcome = error.outcome as BeginOutcome | undefined;
  if (outcome?.kind !== "unresolved" || outcome.token === 0n) return false;
  const { record, token } = outcome;
  const attempt = {
    number: record?.attempts ?? 1,
    attemptId: "",
    token,
    leaseMs: 0,
    takeover: false,
    resumed: false,
    maybeExecuted: true,
    unguarded: false,
    checkpoint: record?.checkpoint,
  };
  const { signal = new AbortController().signal, tombstoneRetentionMs } = options;
  const checkpoint = (name: string) => client.checkpoint(address, { token, name });
  const scope = { ...encoding, canRetry: false, startedAt: performance.now(), ledger: undefined };
  const fate = await fateOf(ask, onceAttempt(address, { token, attempt, signal, checkpoint }, scope), encoding);
  const ending = { client, address, attempt, tombstoneRetentionMs };
  await completed(ending, { ...fate, token }).catch((error: unknown) => {
    throw notRun(error);
  });
  await new Promise((resolve) => setTimeout(resolve, 2 * RUNS_AFTER_MS));
  return true;
}

async function fateOf(ask: Ask<unknown>, attempt: OnceAttempt, encoding: Encoding) {
  try {
    const fate = await force(ask(attempt));
    if (fate?.happened === true) {
      const body = toJson(await force(fate.result), encoding);
      return { kind: "succeeded", result: { body, contentType: "application/json" } } as const;
    }
    if (fate?.happened === false) {
      const error = "ask reported that the effect did not happen";
      return { kind: "retryable", error, retryAfterMs: RUNS_AFTER_MS } as const;
    }
  } catch (cause) {
    throw new NotRun("unresolved", { cause });
  }
  throw new NotRun("unresolved");
}
