import { type EpochMs, epochMs } from "../../base/units.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;
/** Lengths of time that people read easily, ms. */
const WIDTHS = [MINUTE, 5 * MINUTE, 15 * MINUTE, HOUR, 3 * HOUR, 6 * HOUR, DAY, 7 * DAY, 28 * DAY];
/** Most periods that are counted apart, so that a log of years takes no more memory than one of a day. */
const PERIODS_MAX = 4000;
/** Most periods that are told: a chart with more has bars that nobody can tell apart. */
const SHOWN_MAX = 60;

export interface Period {
  readonly from: EpochMs;
  readonly duplicates: number;
  readonly succeededTwice: number;
}

export interface Timeline {
  /** Length of each period, ms. */
  readonly periodMs: number;
  /** All periods without a gap, those without duplicates too. */
  readonly periods: readonly Period[];
}

/** Counts duplicates over time, in periods that grow with the time that it has seen. */
export class TimeSeries {
  #counts = new Map<number, { duplicates: number; succeededTwice: number }>();
  #width = 0;

  add(at: number, succeededTwice: boolean): void {
    this.#count(at, 1, succeededTwice ? 1 : 0);
    if (this.#counts.size > PERIODS_MAX) this.#widen(this.#width + 1);
  }

  /** The counts from the first to the last request of the log. */
  between(first: number, last: number): Timeline {
    const isFew = (width: number) => Math.floor(last / width) - Math.floor(first / width) < SHOWN_MAX;
    const fitting = WIDTHS.findIndex(isFew);
    this.#widen(Math.max(this.#width, fitting === -1 ? WIDTHS.length - 1 : fitting));
    const periodMs = this.#periodMs;
    const from = Math.floor(first / periodMs);
    const to = Math.floor(last / periodMs);
    const periods = Array.from({ length: to - from + 1 }, (_, n) => ({
      from: epochMs((from + n) * periodMs),
      duplicates: 0,
      succeededTwice: 0,
      ...this.#counts.get(from + n),
    }));
    return { periodMs, periods };
  }

  get #periodMs(): number {
    return WIDTHS[this.#width] ?? DAY;
  }

  #count(at: number, duplicates: number, succeededTwice: number): void {
    const period = Math.floor(at / this.#periodMs);
    const before = this.#counts.get(period);
    if (before === undefined) this.#counts.set(period, { duplicates, succeededTwice });
    else {
      before.duplicates += duplicates;
      before.succeededTwice += succeededTwice;
    }
  }

  #widen(width: number): void {
    if (width === this.#width || width >= WIDTHS.length) return;
    const old = this.#counts;
    const oldMs = this.#periodMs;
    this.#counts = new Map();
    this.#width = width;
    for (const [period, { duplicates, succeededTwice }] of old) this.#count(period * oldMs, duplicates, succeededTwice);
  }
}
