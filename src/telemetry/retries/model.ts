/**
 * Learns the normal range of each feature for one operation, without labels, and finds the callers outside it.
 *
 * Each window gives a median and a spread over its callers, and the normal range is the median of those over the last
 * windows with traffic. So a change in most callers becomes normal once it has lasted for half of these windows. The
 * fixed limits in `rules.ts` apply from the first call, also to a lone caller, and never become normal.
 */
import { CallerCounts } from "./callers.ts";
import { FEATURE_NAMES, FEATURES, type Feature, type FeatureName, isOutageSymptom, lowerBound } from "./features.ts";
import { RULES, stuckKey } from "./rules.ts";

/** A caller with fewer Begins in a window says little alone, so it is pooled with others. */
const BEGINS_MIN = 5;
/** Begins of one pool: enough to measure a share. */
const POOL_BEGINS = 40;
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

/** A caller, or a pool of small callers, which has no name. */
type Member = readonly [name: string | undefined, counts: CallerCounts];
type Active = readonly Member[];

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
    this.#hasPeers ||= callersIn(active) >= PEERS_MIN;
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
    const total = callersIn(active);
    const measured = FEATURE_NAMES.map((name, index) => {
      const amongPeers = () => (total >= PEERS_MIN ? rangeOf(FEATURES[name], active) : undefined);
      const normal = this.isLearned ? this.#learned(index) : amongPeers();
      const abnormal = active.filter(
        ([, counts]) => isOutside(FEATURES[name], counts, normal) || RULES[name]?.(counts) !== undefined,
      );
      return { name, normal, abnormal };
    });
    const common = measured.filter(
      ({ abnormal }) => callersIn(abnormal) >= Math.max(COMMON_CALLERS_MIN, COMMON_SHARE * total),
    );
    // An outage raises several features. The one that affects most callers stands for all of them.
    const [widest] = common.toSorted((a, b) => callersIn(b.abnormal) - callersIn(a.abnormal));
    const outliers = widest === undefined ? [] : [outlierOf(widest.name, widest.normal, widest.abnormal)];
    const reported = new Set<string>();
    for (const { name, normal, abnormal } of measured) {
      if (widest !== undefined && (isOutageSymptom(name) || common.some((one) => one.name === name))) continue;
      for (const one of abnormal) {
        if (one[0] === undefined || (widest === undefined && reported.has(one[0]))) continue;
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

/** The busy callers, and the small ones in pools. The last pool also takes the remainder. */
function activeOf(callers: ReadonlyMap<string, CallerCounts>): Active {
  const active: Member[] = [];
  const pools: CallerCounts[] = [];
  let pool = emptyPool();
  for (const [name, counts] of callers) {
    if (counts.begins >= BEGINS_MIN) active.push([name, counts]);
    else pool.absorb(counts);
    if (pool.begins < POOL_BEGINS) continue;
    pools.push(pool);
    pool = emptyPool();
  }
  if (pools.length > 0) pools.at(-1)?.absorb(pool);
  else if (pool.begins >= BEGINS_MIN) pools.push(pool);
  return [...active, ...pools.map((counts): Member => [undefined, counts])];
}

function emptyPool(): CallerCounts {
  return Object.assign(new CallerCounts(), { callers: 0 });
}

function callersIn(members: Active): number {
  return members.reduce((sum, [, { callers }]) => sum + callers, 0);
}

function measuredValue(feature: Feature, counts: CallerCounts): number {
  const { events, base } = feature.measure(counts);
  return events / base;
}

function isOutside(feature: Feature, counts: CallerCounts, normal: Range | undefined): boolean {
  if (normal === undefined || feature.measure(counts).events < EVENTS_MIN) return false;
  const limit = normal.median + SPREADS * Math.max(normal.spread, feature.spreadMin);
  return feature.toScale(lowerBound(feature, counts)) > limit;
}

/** A share of a few calls is mostly chance, so shares are learned from the busier callers if there are enough. */
function rangeOf(feature: Feature, active: Active): Range {
  const busy = feature.isShare ? active.filter(([, counts]) => feature.measure(counts).base >= SHARE_BASE_MIN) : [];
  const sample = busy.length >= PEERS_MIN ? busy : active;
  // A few busy callers must not set the range for many small ones, so a pool then counts once for each of its callers.
  const isWeighted = active.filter(([name]) => name !== undefined).length < PEERS_MIN;
  const valuesOf = ([, counts]: Member): number[] =>
    new Array(isWeighted ? counts.callers : 1).fill(feature.toScale(measuredValue(feature, counts)));
  return robustRange(sample.flatMap(valuesOf));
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

/** Many callers are explained by the one with the median value. */
function outlierOf(name: FeatureName, normal: Range | undefined, abnormal: Active): Outlier {
  const feature: Feature = FEATURES[name];
  const sorted = abnormal.toSorted(([, a], [, b]) => measuredValue(feature, a) - measuredValue(feature, b));
  const [caller, counts] = sorted[(sorted.length - 1) >> 1] ?? [undefined, emptyPool()];
  const isLearned = normal !== undefined && isOutside(feature, counts, normal);
  const reasons = new Set([isLearned ? comparison(feature, counts, normal) : RULES[name]?.(counts), stuckKey(counts)]);
  const text = [...reasons].filter((reason) => reason !== undefined).join("; ");
  const callers = callersIn(abnormal);
  const cause = isOutageSymptom(name) ? "an outage" : "a bug in a shared client";
  return {
    caller: callers > 1 ? undefined : caller,
    callers,
    feature: name,
    explanation: callers > 1 ? `${callers} callers together, which suggests ${cause}: ${text}` : text,
  };
}

function comparison(feature: Feature, counts: CallerCounts, { median, spread }: Range): string {
  const reach = 2 * Math.max(spread, feature.spreadMin);
  const normal = [Math.max(0, median - reach), median + reach].map((end) => feature.format(feature.fromScale(end)));
  return `${feature.format(measuredValue(feature, counts))}${feature.unit}; normal is ${normal.join(" to ")}`;
}
