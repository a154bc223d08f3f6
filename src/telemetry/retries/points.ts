import type { Point } from "../metric-snapshot.ts";
import type { OperationCounts, RetryAnalytics } from "./analytics.ts";
import { FEATURE_NAMES } from "./features.ts";
import { RETRY_METRICS } from "./metrics.ts";

/** The namespaces that metrics name. */
interface Namespaces {
  namespaces(): readonly string[];
  nameOf(namespace: string): string;
}

/** Reads the metrics of retry analytics. Every namespace has every series, so that `increase` sees the first event. */
export function retryPoints(analytics: RetryAnalytics, names: Namespaces): Record<keyof typeof RETRY_METRICS, Point[]> {
  const operations = analytics.operations();
  const byNamespace = Map.groupBy(operations, ({ namespace }) => names.nameOf(namespace));
  const namespaces = [...new Set([...names.namespaces(), ...byNamespace.keys()])];
  const series = (attribute: string, label: string, countIn: (namespace: string) => number): Point[] =>
    namespaces.map((namespace) => ({
      attributes: { "onceward.namespace": namespace, [attribute]: label },
      value: countIn(namespace),
    }));
  const sumOf = (count: (counts: OperationCounts) => number) => (namespace: string) =>
    (byNamespace.get(namespace) ?? []).reduce((sum, counts) => sum + count(counts), 0);
  const active = analytics.detector.anomalies().filter(({ isActive }) => isActive);
  const anomalies = Map.groupBy(active, ({ target, feature }) => `${names.nameOf(target.namespace)} ${feature}`);
  const delays = operations.map((counts) => counts.delays.read());
  const counts = Array.from({ length: RETRY_METRICS.duplicateDelay.bounds.length + 1 }, (_, bucket) =>
    delays.reduce((sum, delay) => sum + (delay.counts[bucket] ?? 0), 0),
  );
  const succeeded = sumOf((one) => one.retriesSucceeded);
  const failed = sumOf((one) => one.retriesFailed);
  const result = sumOf((one) => one.lateForResult);
  const tombstone = sumOf((one) => one.lateForTombstone);
  return {
    retriedAttempts: [
      series("onceward.outcome", "succeeded", succeeded),
      series("onceward.outcome", "failed", failed),
    ].flat(),
    duplicateDelay: [{ attributes: {}, value: { counts, sum: delays.reduce((sum, delay) => sum + delay.sum, 0) } }],
    lateDuplicates: [
      series("onceward.retention", "result", result),
      series("onceward.retention", "tombstone", tombstone),
    ].flat(),
    retryAnomalies: FEATURE_NAMES.flatMap((feature) =>
      series("onceward.feature", feature, (namespace) => anomalies.get(`${namespace} ${feature}`)?.length ?? 0),
    ),
  };
}
