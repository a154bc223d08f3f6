import type { Attributes, Distribution, MetricSnapshot } from "./metric-snapshot.ts";
import type { Metric } from "./metrics.ts";

export const PROMETHEUS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** Names of units in OpenTelemetry's rules for Prometheus. */
const UNITS: Readonly<Record<string, string>> = { s: "seconds", By: "bytes" };

/**
 * The name of a metric in Prometheus. A Collector makes the same name, so that dashboards work with scraped and pushed
 * metrics.
 */
export function prometheusName({ name, unit, kind }: Metric): string {
  const word = unit === "1" && kind === "gauge" ? "ratio" : UNITS[unit];
  const parts = [
    name.replaceAll(".", "_"),
    name.endsWith(`.${word}`) ? undefined : word,
    kind === "counter" ? "total" : undefined,
  ];
  return parts.filter((part) => part !== undefined).join("_");
}

export function prometheusLabel(attribute: string): string {
  return attribute.replaceAll(".", "_");
}

/** Writes metrics in Prometheus' text format, version 0.0.4. Metrics without points are left out. */
export function prometheusText(snapshots: readonly MetricSnapshot[]): string {
  return snapshots.map(render).join("");
}

function render({ metric, points }: MetricSnapshot): string {
  if (points.length === 0) return "";
  const name = prometheusName(metric);
  const lines = points.map(({ attributes, value }) =>
    typeof value === "number"
      ? `${name}${labels(attributes)} ${value}\n`
      : histogram(name, metric.bounds ?? [], attributes, value),
  );
  return `# HELP ${name} ${metric.meaning}\n# TYPE ${name} ${metric.kind}\n${lines.join("")}`;
}

function histogram(name: string, bounds: readonly number[], attributes: Attributes, { counts, sum }: Distribution) {
  let total = 0;
  const buckets = counts.map((count, index) => {
    total += count;
    const bound = bounds[index];
    return `${name}_bucket${labels(attributes, bound === undefined ? "+Inf" : String(bound))} ${total}\n`;
  });
  return `${buckets.join("")}${name}_sum${labels(attributes)} ${sum}\n${name}_count${labels(attributes)} ${total}\n`;
}

function labels(attributes: Attributes, bound?: string): string {
  const pairs = Object.entries(attributes).map(([name, value]) => `${prometheusLabel(name)}="${escapeLabel(value)}"`);
  if (bound !== undefined) pairs.push(`le="${bound}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function escapeLabel(value: string): string {
  return value.replace(/[\\"\n]/g, (character) => (character === "\n" ? "\\n" : `\\${character}`));
}
