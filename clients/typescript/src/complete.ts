/** Sends Complete, and retries it. */
import type { Address, CompleteOptions } from "./arguments.ts";
import { OncewardError } from "./errors.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import type { Attempt, CompleteOutcome } from "./outcomes.ts";
import { resultOf } from "./result.ts";
import { isPassing } from "./retry.ts";

/** How long Complete is repeated until it is answered, ms: the effect has run. */
const COMPLETE_MS_MAX = 30_000;
/** Between two tries of it that were answered at once, ms. */
const AGAIN_MS = 100;

/** An attempt that ends. */
export interface Ending {
  readonly client: IdempotencyCalls;
  readonly address: Address;
  readonly attempt: Attempt;
  readonly tombstoneRetentionMs: number | undefined;
}

/** Completes, again and again until it is answered; undefined when there is nothing to complete. */
export async function completed(ending: Ending, options: CompleteOptions): Promise<CompleteOutcome | undefined> {
  const { client, address, attempt, tombstoneRetentionMs } = ending;
  if (attempt.unguarded) return undefined;
  const until = performance.now() + COMPLETE_MS_MAX;
  let asked: CompleteOptions = options.kind === "retryable" ? options : { ...options, tombstoneRetentionMs };
  for (;;) {
    try {
      return await client.complete(address, asked);
    } catch (error) {
      if (!(error instanceof OncewardError) || error.reason === "PERMISSION_DENIED") throw error;
      const passing = isWorthAnother(error);
      const next = passing ? asked : withLess(asked);
      if (next === undefined || (passing && performance.now() > until)) throw error;
      if (passing) await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
      asked = next;
    }
  }
}

/** The effect has run: what ended the call, or never let it leave, is worth another. */
function isWorthAnother(error: OncewardError): boolean {
  if (error.code === "DEADLINE_EXCEEDED" || error.code === "UNAUTHENTICATED") return true;
  return isPassing(error) || error.reason === "CLIENT_OVERLOADED";
}

/**
 * The same with less of its result, after a refusal for good: a message may be too long for a proxy, whatever it calls
 * that, and a sidecar of an earlier version refuses what is too long. That nobody runs the effect again matters more.
 * Undefined = nothing is left to leave out.
 */
function withLess(options: CompleteOptions): CompleteOptions | undefined {
  if (options.kind === "retryable" || options.result === undefined) return undefined;
  const { body, ...rest } = resultOf(options.result);
  return { ...options, result: body.length > 0 ? rest : undefined };
}
