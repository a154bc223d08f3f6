import { OncewardError } from "../base/errors.ts";

/** `high`: calls that record what has happened already. The last eighth of the places is theirs. */
export type CallPriority = "normal" | "high";

const RESERVED_SHARE = 1 / 8;
/** How long a call that was turned away should wait, ms: a place becomes free within a few store round trips. */
const RETRY_AFTER_MS = 100;

/** Counts the calls in flight, and turns away what is over the limit before anything is done for it. */
export class Admission {
  readonly max: number;
  /** Places kept for calls of high priority. */
  readonly reserved: number;
  #inFlight = 0;

  constructor(max: number) {
    this.max = max;
    this.reserved = Math.ceil(max * RESERVED_SHARE);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Takes a place; the caller gives it back with {@link leave}. @throws {OncewardError} OVERLOADED */
  enter(priority: CallPriority): void {
    if (this.#inFlight >= (priority === "high" ? this.max : this.max - this.reserved)) {
      throw new OncewardError("OVERLOADED", `more than ${this.max} calls in flight`, { retryAfterMs: RETRY_AFTER_MS });
    }
    this.#inFlight++;
  }

  leave(): void {
    this.#inFlight--;
  }

  /**
   * Runs up to `wanted` copies of `work`, which must not reject, for a call that has been admitted. Each copy but the
   * first counts as another call. They start only while the sidecar is under half its limit, so other calls still fit.
   */
  async inParallel(wanted: number, work: () => Promise<void>): Promise<void> {
    const extra = Math.max(0, Math.min(wanted - 1, Math.floor(this.max / 2) - this.#inFlight));
    this.#inFlight += extra;
    await Promise.all([work(), ...Array.from({ length: extra }, () => work().finally(() => this.leave()))]);
  }
}
