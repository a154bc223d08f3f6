import { OncewardError } from "../base/errors.ts";

/**
 * `high` is for calls about an attempt or lease that has already started, such as Complete. An eighth of the limit on
 * calls in flight is reserved for them.
 */
export type CallPriority = "normal" | "high";

const RESERVED_SHARE = 1 / 8;
/** The retry delay of a rejected call, ms. A permit becomes free within a few store round trips. */
const RETRY_AFTER_MS = 100;

/** Limits the calls in flight. Each takes a permit, and a call over the limit is rejected before it does any work. */
export class Admission {
  readonly max: number;
  /** The number of permits that only high-priority calls may take. */
  readonly reserved: number;
  #inFlight = 0;

  constructor(max: number) {
    this.max = max;
    this.reserved = Math.ceil(max * RESERVED_SHARE);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Takes a permit, which the caller returns with {@link leave}. @throws {OncewardError} OVERLOADED */
  enter(priority: CallPriority): void {
    const limit = priority === "high" ? this.max : this.max - this.reserved;
    if (this.#inFlight >= limit) {
      const reserve = limit < this.max ? `, with ${this.reserved} reserved for work that has started` : "";
      const message = `too many calls in flight: ${this.#inFlight} of ${this.max} permits are in use${reserve}`;
      throw new OncewardError("OVERLOADED", message, { retryAfterMs: RETRY_AFTER_MS });
    }
    this.#inFlight++;
  }

  leave(): void {
    this.#inFlight--;
  }

  /**
   * Runs up to `wanted` copies of `work`, which must not reject, for a call that already has a permit. The first copy
   * always runs. Each further copy takes a permit, and starts only if under half of the permits are in use, so that
   * other calls still find room.
   */
  async inParallel(wanted: number, work: () => Promise<void>): Promise<void> {
    const extra = Math.max(0, Math.min(wanted - 1, Math.floor(this.max / 2) - this.#inFlight));
    this.#inFlight += extra;
    await Promise.all([work(), ...Array.from({ length: extra }, () => work().finally(() => this.leave()))]);
  }
}
