import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import type { RecordAddress } from "../domain/address.ts";
import { locationOf } from "../domain/address.ts";
import type { IdempotencyStore } from "../store/port.ts";
import type { WaitEnd, WaitTimes } from "../telemetry/wait-times.ts";
import type { Caller } from "./caller.ts";

/** The longest that a waiting call sleeps before it reads again, ms. A notification from the store can be lost. */
export const RE_READ_MS_MAX = 1000;
/**
 * The share of a call's remaining time that is reserved for the last read and the response, within the bounds below.
 */
const RESPONSE_SHARE = 1 / 8;
const RESPONSE_MS_MIN = 50;
const RESPONSE_MS_MAX = 500;

interface Bounds {
  /** Maximum number of waiting calls in this process. */
  readonly total: number;
  readonly perRecord: number;
}

interface Deps {
  readonly store: IdempotencyStore;
  readonly bounds: Bounds;
  /** The metrics of waits. */
  readonly waits: WaitTimes;
}

/** The calls that wait for an attempt to end. Beyond the limits, a call does not wait and returns immediately. */
export class Waiters {
  readonly #store: IdempotencyStore;
  readonly #bounds: Bounds;
  readonly #waits: WaitTimes;
  readonly #perRecord = new Map<string, number>();
  #total = 0;

  constructor({ store, bounds, waits }: Deps) {
    this.#store = store;
    this.#bounds = bounds;
    this.#waits = waits;
  }

  get waiting(): number {
    return this.#total;
  }

  /**
   * Calls `read` until its value is final, `forMs` has passed or the caller has disconnected. `read` is called at least
   * once, and must pass `notifyWhenEnded` on to the store. Its `validForMs` is the longest time to sleep before the
   * next read if no notification comes, or undefined if the value is final.
   */
  async until<T>(
    at: RecordAddress,
    forMs: number,
    caller: Caller,
    read: (notifyWhenEnded: boolean) => Promise<{ readonly value: T; readonly validForMs: number | undefined }>,
  ): Promise<T> {
    const { id } = locationOf(at);
    if (forMs === 0) return (await read(false)).value;
    if (!this.enter(id)) {
      this.#waits.refused("record");
      return (await read(false)).value;
    }
    let ended: ((end: WaitEnd) => void) | undefined;
    let end: WaitEnd = "failed";
    let wake = new AbortController();
    const watch = this.#store.watch(at, () => wake.abort());
    const until = monotonicMs() + Math.min(forMs, waitBudgetMs(caller.timeLeft()));
    try {
      for (;;) {
        wake = new AbortController();
        const { value, validForMs } = await read(true);
        const left = until - monotonicMs();
        const disconnected = caller.signal();
        if (validForMs === undefined || left <= 0 || disconnected.aborted) {
          end = validForMs === undefined ? "answered" : disconnected.aborted ? "gone" : "timed_out";
          return value;
        }
        ended ??= this.#waits.started("record");
        await sleep(Math.min(validForMs, left, RE_READ_MS_MAX), AbortSignal.any([wake.signal, disconnected]));
        // Do not read again: a Begin for a disconnected caller would start an attempt that is never run.
        if (disconnected.aborted) {
          end = "gone";
          return value;
        }
      }
    } finally {
      ended?.(end);
      watch.close();
      this.leave(id);
    }
  }

  /** Takes a permit to wait for the record or lease `id`. Returns false if a limit is reached. */
  enter(id: string): boolean {
    const count = this.#perRecord.get(id) ?? 0;
    if (this.#total >= this.#bounds.total || count >= this.#bounds.perRecord) return false;
    this.#total++;
    this.#perRecord.set(id, count + 1);
    return true;
  }

  leave(id: string): void {
    const count = this.#perRecord.get(id) ?? 0;
    this.#total--;
    if (count <= 1) this.#perRecord.delete(id);
    else this.#perRecord.set(id, count - 1);
  }
}

/** How long a call may wait, ms, if its deadline is `timeLeft` ms away. The rest is reserved for the response. */
export function waitBudgetMs(timeLeft: number): number {
  return timeLeft - Math.min(RESPONSE_MS_MAX, Math.max(RESPONSE_MS_MIN, timeLeft * RESPONSE_SHARE));
}
