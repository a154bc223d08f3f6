/** What is measured of each caller, and how it is explained. */
import type { CallerCounts } from "./callers.ts";

/** A feature is `events` per `base`. It is compared on a scale where ordinary callers spread about evenly. */
export interface Feature {
  measure(counts: CallerCounts): { readonly events: number; readonly base: number };
  toScale(value: number): number;
  fromScale(scaled: number): number;
  /** True if `events` cannot exceed `base`. */
  readonly isShare?: boolean;
  /** Least spread on the scale. Without it, any event would be abnormal where most callers have none. */
  readonly spreadMin: number;
  format(value: number): string;
  /** Follows the formatted value. */
  readonly unit: string;
}

function perKey(unit: string, spreadMin: number, eventsOf: (counts: CallerCounts) => number): Feature {
  return {
    measure: (counts) => ({ events: eventsOf(counts), base: counts.keysUsed }),
    toScale: Math.log1p,
    fromScale: Math.expm1,
    spreadMin,
    format: (value) => String(Number(value.toFixed(value < 10 ? 1 : 0))),
    unit,
  };
}

/** The most specific first: a caller is reported with the first feature that is abnormal. */
export const FEATURES = {
  keys_per_request: {
    measure: ({ topKeys }) => ({ events: topKeys, base: 1 }),
    toScale: (keys) => Math.log(Math.max(1, keys)),
    fromScale: Math.exp,
    spreadMin: 0.92,
    format: (keys) => keys.toFixed(0),
    unit: " keys for one request",
  },
  mismatches: perKey(" changed payloads per key", 0.07, ({ mismatches }) => mismatches),
  failures: {
    measure: ({ failures, completions }) => ({ events: failures, base: Math.max(1, completions) }),
    toScale: (share) => Math.asin(Math.sqrt(share)),
    fromScale: (angle) => Math.sin(Math.min(angle, Math.PI / 2)) ** 2,
    isShare: true,
    spreadMin: 0.12,
    format: (share) => `${Math.round(share * 100)}%`,
    unit: " of attempts fail",
  },
  early_retries: perKey(" retries per key sooner than retry_after", 0.35, ({ early }) => early),
  duplicates: perKey(" duplicates per key", 0.35, ({ duplicates }) => duplicates),
} as const satisfies Record<string, Feature>;

export type FeatureName = keyof typeof FEATURES;
export const FEATURE_NAMES = Object.keys(FEATURES) as FeatureName[]; // the keys of a literal

/** The feature's value less two standard deviations of the count, so that bad luck in a few calls is not abnormal. */
export function lowerBound(feature: Feature, counts: CallerCounts): number {
  const { events, base } = feature.measure(counts);
  const variance = feature.isShare ? events * (1 - events / (base + 2)) : events;
  return (events - 2 * Math.sqrt(variance)) / base;
}

/** During an outage, only a changed or replayed payload still says something about the caller. */
export function isOutageSymptom(name: FeatureName): boolean {
  return name !== "keys_per_request" && name !== "mismatches";
}
