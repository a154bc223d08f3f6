import { type DurationMs, durationMs } from "../base/units.ts";

/** The delay before a failed attempt may be retried: it doubles with each attempt, from `base` up to `cap`. */
export interface Backoff {
  readonly base: DurationMs;
  readonly cap: DurationMs;
}

/** Longest retry delay for a duplicate of a running attempt, ms. Most attempts finish long before their lease ends. */
const DUPLICATE_RETRY_MS_MAX = 1000;

/**
 * The delay before retry number `attempt`: uniform in [0, min(cap, base * 2^(attempt - 1))), with `fraction` uniform in
 * [0, 1). This "full jitter" is the best way to spread simultaneous retries (Marc Brooker, "Exponential Backoff And
 * Jitter", AWS Architecture Blog, 2015).
 */
export function fullJitter(backoff: Backoff, attempt: number, fraction: number): DurationMs {
  let ceiling: number = backoff.base;
  for (let n = 1; n < attempt && ceiling < backoff.cap; n++) ceiling *= 2;
  return durationMs(Math.floor(Math.min(ceiling, backoff.cap) * fraction));
}

/**
 * How long a duplicate should wait before it retries: a random 50% to 100% of the remaining lease, or of one second if
 * that is shorter. It is at least 1 ms.
 */
export function duplicateRetryAfter(leaseLeftMs: DurationMs, fraction: number): DurationMs {
  const ceiling = Math.min(leaseLeftMs, DUPLICATE_RETRY_MS_MAX);
  return durationMs(Math.max(1, Math.floor(ceiling * (0.5 + fraction / 2))));
}
