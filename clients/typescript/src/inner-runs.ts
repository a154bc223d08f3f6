/**
 * The errors that runs within an effect have thrown. What they say holds for the inner effect alone: the one around it
 * may have done something before, and has to say itself whether it may run again.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { shared } from "./shared.ts";

type Thrown = Set<unknown> & { failedRows?: Set<string> };

const thrown = shared("innerErrors", () => new AsyncLocalStorage<Thrown>());
const thrownAnywhere = shared("runErrors", () => new WeakSet<object>());

/** Runs an effect, and notes from then on what runs within it throw. */
export function noteInnerRuns<T>(effect: () => T): T {
  const own: Thrown = new Set();
  own.failedRows = failedRows();
  return thrown.run(own, effect);
}

/** The rows whose last transaction met a temporary database failure or could not commit. Nested effects share them. */
export function failedRows(): Set<string> {
  return thrown.getStore()?.failedRows ?? new Set();
}

/** Gives a request its own failed rows, because a middleware may have called it in another request's context. */
export function resetFailedRows(): void {
  const own = thrown.getStore();
  if (own !== undefined) own.failedRows = new Set();
}

/** Whether the caller is part of an effect. */
export function isWithinEffect(): boolean {
  return thrown.getStore() !== undefined;
}

/** Notes what a run throws, for the effect around it. */
export function noteThrown(error: unknown): void {
  thrown.getStore()?.add(error);
  thrownAnywhere.add(Object(error));
}

/** Whether a run within the current effect has thrown such an error, whoever has caught it. */
export function hasInnerError(matches: (error: unknown) => boolean): boolean {
  return thrown.getStore()?.values().some(matches) === true;
}

/** Whether any run has thrown the error. This works even behind middleware that loses the async context. */
export function isOfAnyRun(error: object): boolean {
  return thrownAnywhere.has(error);
}

/** Whether an error of the effect that runs was thrown by a run within it. */
export function isOfInnerRun(error: unknown): boolean {
  return thrown.getStore()?.has(error) === true;
}
