/** The rule by which a series of samples levels off. */
import { percentile } from "../statistics.ts";

export interface Tolerance {
  /** Allowed growth over half of the run, as a share of the value. */
  readonly share: number;
  /** Growth that is always allowed, in the unit of the series. Small values vary by more than a share. */
  readonly slack: number;
  /** The percentile (0..1) that stands for a quarter of the run. The default is the median. */
  readonly rank?: number;
}

export interface Trend {
  /** The value of each quarter of the run. */
  readonly quarters: readonly number[];
  /** Allowed growth from the second quarter to the last, in the unit of the series. */
  readonly allowed: number;
  readonly verdict: "level" | "grows" | "no data";
}

/**
 * Compares a percentile of the run's quarters, which short spikes hardly move. The first quarter is ignored, because
 * the store and the heap are still settling. A series grows if it rose by more than the tolerance since the second
 * quarter and is still rising, so a single step before the third quarter is not growth.
 * @param samples at equal intervals; NaN = not measured
 */
export function trendOf(samples: readonly number[], { share, slack, rank = 0.5 }: Tolerance): Trend {
  const quarters = [0, 1, 2, 3].map((quarter) => {
    const part = samples.slice((quarter * samples.length) / 4, ((quarter + 1) * samples.length) / 4);
    return percentile(Float64Array.from(part.filter(Number.isFinite)).sort(), rank);
  });
  const [, second = Number.NaN, third = Number.NaN, last = Number.NaN] = quarters;
  const allowed = Math.max(second * share, slack);
  if (Number.isNaN(second + third + last)) return { quarters, allowed, verdict: "no data" };
  const grows = last - second > allowed && last - third > allowed / 4;
  return { quarters, allowed, verdict: grows ? "grows" : "level" };
}
