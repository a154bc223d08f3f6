/** What is abnormal in any population, whatever the baseline has learned. */
import type { CallerCounts } from "./callers.ts";
import { FEATURES, type Feature, type FeatureName, lowerBound } from "./features.ts";

/** Duplicates of one key by one caller in a window: one every six seconds. */
const KEY_DUPLICATES_MIN = 50;
/** Fewer events than this never exceed a fixed limit. */
const EVENTS_MIN = 20;
/** The square root of a count has a standard deviation of 0.5, so this allows for 3.3 of them. */
const ROOT_MARGIN = 1.65;

/** Each returns the explanation if the caller breaks the rule. */
export const RULES: Partial<Record<FeatureName, (counts: CallerCounts) => string | undefined>> = {
  keys_per_request: resentRequests,
  mismatches: (counts) => overLimit(FEATURES.mismatches, counts, 0.5),
  failures: (counts) => overLimit(FEATURES.failures, counts, 0.75),
  duplicates: stuckKey,
};

/** Names the key that a caller keeps repeating, if there is one. */
export function stuckKey({ topDuplicates, topAddress }: CallerCounts): string | undefined {
  if (topDuplicates < KEY_DUPLICATES_MIN) return undefined;
  if (topAddress === undefined) return `${topDuplicates} duplicates of one key`;
  const stream = topAddress.stream === "" ? "" : ` in the stream "${topAddress.stream}"`;
  return `${topDuplicates} duplicates of the key "${topAddress.key}"${stream}`;
}

function overLimit(feature: Feature, counts: CallerCounts, limit: number): string | undefined {
  const { events, base } = feature.measure(counts);
  if (events < EVENTS_MIN || lowerBound(feature, counts) <= limit) return undefined;
  return `${feature.format(events / base)}${feature.unit}; over ${feature.format(limit)} is always abnormal`;
}

/**
 * Finds a client that makes a new key for each retry. Equal payloads alone prove nothing, because customers order the
 * same products. But if orders are independent, the number f(k) of payloads with exactly k keys is a mixture of Poisson
 * distributions, so f(k)² <= f(k-1) f(k+1) (k+1)/k however popular each product is. A retry limit of k breaks that.
 * A client whose number of keys per request varies freely is not found.
 */
function resentRequests({ requestsByKeys }: CallerCounts): string | undefined {
  if (requestsByKeys === undefined) return undefined;
  const root = (keys: number) => Math.sqrt(Math.max(0, requestsByKeys[keys] ?? 0));
  for (let keys = requestsByKeys.length - 2; keys >= 2; keys--) {
    const byChance = Math.sqrt((keys + 1) / keys) * (root(keys - 1) + ROOT_MARGIN) * (root(keys + 1) + ROOT_MARGIN);
    if (root(keys) - ROOT_MARGIN <= Math.sqrt(byChance) || (requestsByKeys[keys] ?? 0) < EVENTS_MIN) continue;
    return `${requestsByKeys[keys]} requests were each sent under ${keys} keys`;
  }
  return undefined;
}
