/** Limits the Begins that are at the store, so that Complete and Renew do not wait behind a backlog there. */
import { monotonicMs } from "../../base/clock.ts";
import type { Caller } from "../caller.ts";
import { BACKLOG_MIN, BURST_MS, OverloadDetector, TOO_MANY_BEGINS } from "./detector.ts";
import { WaitingLine } from "./waiting-line.ts";

/** Further calls wait while this many Begins are at the store. */
const RUNNING_MAX = 1024;

/** With this many calls at the store, it has enough work for a full batch. */
const BUSY_CALLS = 128;

type QueuedCaller = Pick<Caller, "timeLeft"> & Partial<Pick<Caller, "signal">>;

export class BeginQueue {
  readonly #waitingMax: number;
  readonly #now: () => number;
  readonly #line = new WaitingLine();
  readonly #overload = new OverloadDetector();
  /** These two count Begins, of which a batch has many. */
  #running = 0;
  #unanswered = 0;
  #calls = 0;
  /** How long the store took for its last response. */
  #storeMs = 0;

  /** At most `waitingMax` calls wait. */
  constructor(waitingMax: number, now: () => number = monotonicMs) {
    this.#waitingMax = waitingMax;
    this.#now = now;
  }

  get isBusy(): boolean {
    return this.#calls >= BUSY_CALLS;
  }

  /** Whether to reject a new Begin. A rejection extends the overload. */
  rejects(): boolean {
    if (this.#line.length >= this.#waitingMax) return true;
    // A store that hangs sends no response for the detector to observe.
    if (this.#line.length >= BACKLOG_MIN && this.#line.delayMs(this.#now()) > BURST_MS) return true;
    // A distant store needs many Begins in flight to reach its peak, so their number alone is no reason to reject.
    return this.#overload.isSlow && this.#overload.rejects(this.#unanswered, this.#now);
  }

  /** Runs a call with `count` Begins when it is its turn. @throws {OncewardError} OVERLOADED, without running it */
  async run<T>(count: number, caller: QueuedCaller, work: () => Promise<T>): Promise<T> {
    if (this.rejects()) throw TOO_MANY_BEGINS;
    const arrivedAt = this.#now();
    this.#unanswered += count;
    if (this.#running < RUNNING_MAX) this.#running += count;
    else await this.#wait(count, arrivedAt, caller);
    const startedAt = this.#now();
    this.#calls++;
    try {
      const response = await work();
      const now = this.#now();
      this.#storeMs = now - startedAt;
      this.#overload.observe(now - arrivedAt, this.#unanswered - count, now);
      return response;
    } finally {
      this.#calls--;
      this.#running -= count;
      this.#unanswered -= count;
      while (this.#line.length > 0 && this.#running < RUNNING_MAX) this.#line.serveFirst(this.#now(), this.#storeMs);
      // A backlog can also end with errors, which are not observed above.
      if (this.#unanswered === 0 && this.#overload.isSlow) this.#overload.observe(Infinity, 0, this.#now());
    }
  }

  #wait(count: number, arrivedAt: number, caller: QueuedCaller): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#line.add({
        arrivedAt,
        // If the caller has disconnected or the sidecar is stopping, nobody would complete the attempt.
        timeLeft: () => (caller.signal?.().aborted ? -Infinity : caller.timeLeft()),
        start: () => {
          this.#running += count;
          resolve();
        },
        reject: () => {
          this.#unanswered -= count;
          reject(TOO_MANY_BEGINS);
        },
      });
    });
  }
}
