/** What an effect throws that knows more of its end than that something went wrong. */

import type { ResultInput } from "./arguments.ts";
import { brand } from "./shared.ts";

/** Thrown by an effect that did **not** happen, or is idempotent: it may be tried again. Never after a time-out. */
export class Retryable extends Error {
  readonly retryAfterMs: number | undefined;

  constructor(message: string, options: ErrorOptions & { readonly retryAfterMs?: number } = {}) {
    super(message, options);
    this.name = "Retryable";
    this.retryAfterMs = options.retryAfterMs;
  }
}
brand(Retryable, "Retryable");

/** Thrown by an effect that failed for good: later callers are told so, and it does not run again. */
export class Fatal extends Error {
  readonly result: ResultInput | undefined;

  constructor(message: string, options: ErrorOptions & { readonly result?: ResultInput } = {}) {
    super(message, options);
    this.name = "Fatal";
    this.result = options.result;
  }
}
brand(Fatal, "Fatal");

const unrecorded = new WeakSet<Fatal>();

/** Notes that the sidecar has not heard of a failure: later callers are not told of it. */
export function noteUnrecorded(failure: Fatal): void {
  unrecorded.add(failure);
}

export function isRecorded(failure: Fatal): boolean {
  return !unrecorded.has(failure);
}
