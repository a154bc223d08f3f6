/** Tells an overload from a burst. See "Overload" in docs/calling.md; the clients follow the same rule. */
import { OncewardError } from "../../base/errors.ts";

/** A longer delay is slow, ms. These three are a fortieth, a tenth and a quarter of the clients' timeout. */
const SLOW_MS = 125;
/** A longer delay starts an overload if the backlog has grown, and calls have been slow for {@link BURST_MS}. */
export const GROWING_MS = 500;
/** A longer delay always starts one. */
export const BURST_MS = 1250;
const GROWTH = 1.5;
/** An overload ends this long after its last rejection, ms. */
const ENDS_MS = 1000;
/** With a shorter backlog, nothing is rejected. */
export const BACKLOG_MIN = 256;
/** Not 0, because V8 recompiles all code that uses an object when one of its integer fields first gets a fraction. */
export const LONG_AGO = -Infinity;

/** One error for all rejections, because a stack trace for each would add to the load. */
export const TOO_MANY_BEGINS = new OncewardError(
  "OVERLOADED",
  "the sidecar is overloaded: new requests arrive faster than it can serve them",
  { retryAfterMs: 100 },
);

export class OverloadDetector {
  /** Since when all calls have been slow, and the backlog then. */
  #slow: { readonly since: number; readonly backlog: number } | undefined;
  /** A delay has started an overload. If nothing is rejected before the backlog is gone, it was a burst. */
  #hasStarted = false;
  #until = LONG_AGO;

  get isSlow(): boolean {
    return this.#slow !== undefined;
  }

  /** Takes the delay of a call that was served, and the number of Begins that are still in the backlog. */
  observe(delayMs: number, backlog: number, now: number): void {
    if (delayMs <= SLOW_MS || (backlog === 0 && now >= this.#until)) {
      this.#slow = undefined;
      this.#hasStarted = false;
      return;
    }
    this.#slow ??= { since: now - delayMs, backlog };
    const isGrowing = now - this.#slow.since > BURST_MS && backlog > GROWTH * this.#slow.backlog;
    this.#hasStarted = backlog > 0 && delayMs > (isGrowing ? GROWING_MS : BURST_MS);
  }

  /** Whether to reject a new Begin. A rejection extends the overload. */
  rejects(backlog: number, now: () => number): boolean {
    if (backlog < BACKLOG_MIN || !(this.#hasStarted || now() < this.#until)) return false;
    this.extend(now());
    return true;
  }

  /** Starts or extends an overload. */
  extend(now: number): void {
    this.#until = now + ENDS_MS;
  }

  /** Forgets the past rejections. */
  end(): void {
    this.#until = LONG_AGO;
  }
}
