/** Learns the normal range of each feature for one operation, without labels, and finds the callers outside it. */
import type { CallerCounts } from "./callers.ts";
import { FEATURE_NAMES, FEATURES, type Feature, type FeatureName } from "./features.ts";

/** A caller with fewer Begins in a window is neither judged nor learned from. */
const BEGINS_MIN = 5;
/** Fewer events than this are never abnormal. */
const EVENTS_MIN = 10;
const SHARE_BASE_MIN = 30;
/** How many spreads above the median the abnormal range starts. */
const SPREADS = 4;
/** With this many callers, one window is enough to tell what is normal. */
const PEERS_MIN = 20;
/** With fewer callers, this many windows are needed. */
const WINDOWS_MIN = 6;
const WINDOWS_KEPT = 24;
/** If this share of the callers is abnormal in the same way, they have a common cause and make one finding. */
const COMMON_SHARE = 0.1;
const COMMON_CALLERS_MIN = 5;

/** The median and spread of one feature, on its scale. */
interface Range {
  readonly median: number;
  readonly spread: number;
}

export interface Outlier {
  /** Undefined if many callers are abnormal together. */
  readonly caller: string | undefined;
  readonly callers: number;
  readonly feature: FeatureName;
  readonly explanation: string;
}

type Active = readonly (readonly [name: string, counts: CallerCounts])[];

export class OperationModel {
  /** For each feature, the median and the spread of the last windows, the oldest first. */
  readonly #history = FEATURE_NAMES.map(() => ({ medians: [] as number[], spreads: [] as number[] }));
  #hasPeers = false;

  get isLearned(): boolean {
    return this.#hasPeers || (this.#history[0]?.medians.length ?? 0) >= WINDOWS_MIN;
  }

  /** Learns from a window that has ended. */
  learn(callers: ReadonlyMap<string, CallerCounts>): void {
    const active = activeOf(callers);
    if (active.length === 0) return;
    this.#hasPeers ||= active.length >= PEERS_MIN;
    for (const [index, name] of FEATURE_NAMES.entries()) {
      const { median, spread } = rangeOf(FEATURES[name], active);
      const history = this.#history[index];
      history?.medians.push(median);
      history?.spreads.push(spread);
      for (const values of Object.values(history ?? {})) if (values.length > WINDOWS_KEPT) values.shift();
    }
  }

  /** Judges a window, which need not have ended. Each caller is in at most one outlier. */
  outliers(callers: ReadonlyMap<string, CallerCounts>): Outlier[] {
    const active = activeOf(callers);
    if (!this.isLearned && active.length < PEERS_MIN) return [];
    const measured = FEATURE_NAMES.map((name, index) => {
      const normal = this.isLearned ? this.#learned(index) : rangeOf(FEATURES[name], active);
      const abnormal = active.filter(([, counts]) => isAbnormal(FEATURES[name], counts, normal));
      return { name, normal, abnormal };
    });
    const common = measured.filter(
      ({ abnormal }) => abnormal.length >= Math.max(COMMON_CALLERS_MIN, COMMON_SHARE * active.length),
    );
    // An outage raises several features. The one that affects most callers stands for all of them.
    const [widest] = common.toSorted((a, b) => b.abnormal.length - a.abnormal.length);
    const outliers = widest === undefined ? [] : [outlierOf(widest.name, widest.normal, widest.abnormal)];
    const reported = new Set(common.flatMap(({ abnormal }) => abnormal.map(([caller]) => caller)));
    for (const { name, normal, abnormal } of measured) {
      // During an outage only a changed or replayed payload still says something about the caller.
      const isOwn = name === "keys_per_request" || name === "mismatches";
      if (widest !== undefined && (!isOwn || common.some((one) => one.name === name))) continue;
      for (const one of abnormal) {
        if (widest === undefined && reported.has(one[0])) continue;
        reported.add(one[0]);
        outliers.push(outlierOf(name, normal, [one]));
      }
    }
    return outliers;
  }

  /** With few callers, the spread between windows is all that shows how much they vary. */
  #learned(index: number): Range {
    const { medians = [], spreads = [] } = this.#history[index] ?? {};
    const overTime = robustRange(medians);
    return { median: overTime.median, spread: Math.max(quantile(spreads, 0.5), this.#hasPeers ? 0 : overTime.spread) };
  }
}

function activeOf(callers: ReadonlyMap<string, CallerCounts>): Active {
  return [...callers].filter(([, { begins }]) => begins >= BEGINS_MIN);
}

function measuredValue(feature: Feature, counts: CallerCounts): number {
  const { events, base } = feature.measure(counts);
  return events / base;
}

/** Two standard deviations of the count are taken off, so that bad luck in a few calls is not abnormal. */
function isAbnormal(feature: Feature, counts: CallerCounts, { median, spread }: Range): boolean {
  const { events, base } = feature.measure(counts);
  if (events < EVENTS_MIN) return false;
  const variance = feature.isShare ? events * (1 - events / (base + 2)) : events;
  const atLeast = (events - 2 * Math.sqrt(variance)) / base;
  return feature.toScale(atLeast) > median + SPREADS * Math.max(spread, feature.spreadMin);
}

/** A share of a few calls is mostly chance, so shares are learned from the busier callers if there are enough. */
function rangeOf(feature: Feature, active: Active): Range {
  const busy = feature.isShare ? active.filter(([, counts]) => feature.measure(counts).base >= SHARE_BASE_MIN) : [];
  const sample = busy.length >= PEERS_MIN ? busy : active;
  return robustRange(sample.map(([, counts]) => feature.toScale(measuredValue(feature, counts))));
}

/**
 * The median, and the median absolute deviation scaled to a standard deviation. That is 0 if most callers never retry,
 * so among many callers the distance to the 90th percentile counts too: a habit of one in ten is normal.
 */
function robustRange(values: readonly number[]): Range {
  const median = quantile(values, 0.5);
  const deviations = values.map((value) => Math.abs(value - median));
  const upper = values.length < PEERS_MIN ? 0 : (quantile(values, 0.9) - median) / 1.28;
  return { median, spread: Math.max(1.4826 * quantile(deviations, 0.5), upper) };
}

function quantile(values: readonly number[], share: number): number {
  return Float64Array.from(values).sort()[Math.floor(share * (values.length - 1))] ?? 0;
}

function outlierOf(name: FeatureName, { median, spread }: Range, abnormal: Active): Outlier {
  const feature: Feature = FEATURES[name];
  const values = abnormal.map(([, counts]) => measuredValue(feature, counts));
  const value = quantile(values, 0.5);
  const reach = 2 * Math.max(spread, feature.spreadMin);
  const normal = [Math.max(0, median - reach), median + reach].map((end) => feature.format(feature.fromScale(end)));
  const text = `${feature.format(value)}${feature.unit}; normal is ${normal.join(" to ")}`;
  const isCommon = abnormal.length > 1;
  return {
    caller: isCommon ? undefined : abnormal[0]?.[0],
    callers: abnormal.length,
    feature: name,
    explanation: isCommon ? `${abnormal.length} callers together, which suggests an outage: ${text}` : text,
  };
}
