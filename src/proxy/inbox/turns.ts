/**
 * Decides whether a queue takes turns with the other queues of its target, instead of sharing the free slots. Each
 * claim costs a commit, so in its turn a queue claims all the slots that it may. Queues that take no turns claim first,
 * and the last slot is left to them.
 */
import type { TargetSettings } from "../../config/target.ts";
import type { StepOutcome } from "../../store/inbox-port.ts";

/** A slower delivery costs much more than its claim, and its turn would keep the other queues waiting, ms. */
const DELIVERY_MS_MAX = 50;
/** A queue that has waited this long for its turn shares the slots again, ms. */
const WAIT_MS_MAX = 250;

export class Turns {
  /** The queue takes turns until this time, on the monotonic clock. */
  until = 0;
  #isQuick = false;
  /** The entries that were claimed since the queue last had no due entry. */
  #streak = 0;

  noteDelivery(tookMs: number): void {
    this.#isQuick = tookMs < DELIVERY_MS_MAX;
  }

  noteClaim({ claims, nextInMs }: StepOutcome, { concurrency, rate }: TargetSettings, now: number): void {
    this.#streak = nextInMs === 0 ? this.#streak + claims.length : 0;
    // A short burst should not wait for a turn. Under a rate, the first queue would use all of it.
    if (this.#streak < concurrency || !this.#isQuick || rate > 0) this.until = 0;
    // A queue that got only the last slot must be able to get it again.
    else if (claims.length > 1) this.until = now + WAIT_MS_MAX;
  }
}
