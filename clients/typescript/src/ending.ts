/**
 * An `Ending` describes how the effect of one attempt ended: what it returned or threw. `run` reports the ending to the
 * sidecar.
 */
import type { ResultInput } from "./arguments.ts";
import { Fatal, Retryable } from "./effect-errors.ts";
import { currentParts } from "./parts.ts";

/** Whether the transactions that a result depends on have committed. */
export type Commit =
  /** All the transactions have committed, or the effect used none. The result is stored immediately. */
  | { readonly kind: "succeeded" }
  /** A transaction is still open, and its driver will report the commit. The result is stored after that commit. */
  | { readonly kind: "awaitingCommit"; readonly onCommit: (listener: () => Promise<void>) => void }
  /** The commit cannot be observed. The result is never stored, so the outcome stays unknown. */
  | { readonly kind: "unconfirmed" };

/** The effect returned. Its caller gets the result. */
export type Returned = Commit & { readonly result: ResultInput | undefined };

/** The effect threw. Its caller gets the error. */
export type Threw =
  /** Nothing happened, and a retry may run the effect. */
  | { readonly kind: "retryable"; readonly error: Retryable }
  /** The failure is permanent. */
  | { readonly kind: "failed"; readonly error: Fatal }
  /** Nothing happened, and the attempt does not count. */
  | { readonly kind: "released"; readonly error: unknown }
  /** The effect may have happened. */
  | { readonly kind: "unknown"; readonly error: unknown };

export type Ending = Returned | Threw;

/**
 * Classifies an error that the effect threw. A `Retryable` or `Fatal` decides the outcome only if it is the effect's
 * own. If it comes from other work, such as a nested `once`, the outcome is unknown. Call this function in the
 * effect's async context, where the errors of inner calls are tracked.
 */
export async function endingOfError(error: unknown): Promise<Threw> {
  if (await currentParts()?.endWith(error)) return { kind: "unknown", error };
  if (error instanceof Retryable) return { kind: "retryable", error };
  if (error instanceof Fatal) return { kind: "failed", error };
  return { kind: "unknown", error };
}
