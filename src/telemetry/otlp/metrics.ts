import { type HrTime, ValueType } from "@opentelemetry/api";
import type { Resource } from "@opentelemetry/resources";
import {
  AggregationTemporality,
  type CollectionResult,
  type DataPoint,
  DataPointType,
  type Histogram,
  type MetricData,
  type MetricDescriptor,
  type MetricProducer,
} from "@opentelemetry/sdk-metrics";
import type { Clock } from "../../base/clock.ts";
import type { Distribution, MetricSnapshot, MetricsReader, Point } from "../metric-snapshot.ts";
import type { Metric } from "../metrics.ts";
import type { Temporality } from "./settings.ts";

const { CUMULATIVE, DELTA } = AggregationTemporality;

interface Deps {
  readonly read: MetricsReader;
  readonly clock: Clock;
  readonly resource: Resource;
  /** Name and version of this program. */
  readonly scope: { readonly name: string; readonly version: string };
  /** Whether counters are exported as totals or as differences. */
  readonly temporality: Temporality;
}

/** Gives the SDK our own counters when it asks for them. No code of OpenTelemetry runs while calls are served. */
export function metricProducer({ read, clock, resource, scope, temporality }: Deps): MetricProducer {
  const start = hrTime(clock.now());
  const deltas = new Deltas(temporality === "cumulative" ? [] : read());
  let last = start;
  return {
    async collect(): Promise<CollectionResult> {
      const endTime = hrTime(clock.now());
      const metrics = read()
        .filter(({ points }) => points.length > 0)
        .map(({ metric, points }) =>
          isDelta(metric, temporality)
            ? toMetricData({ metric, points: deltas.since(metric, points) }, { startTime: last, endTime }, DELTA)
            : toMetricData({ metric, points }, { startTime: start, endTime }, CUMULATIVE),
        );
      last = endTime;
      return { resourceMetrics: { resource, scopeMetrics: [{ scope, metrics }] }, errors: [] };
    },
  };
}

type Window = Pick<DataPoint<unknown>, "startTime" | "endTime">;

/**
 * True if a metric is exported as differences. As specified, `lowmemory` does so only for what is counted here, because
 * the SDK would have to keep totals of the others.
 */
function isDelta({ kind, isCountedElsewhere = false }: Metric, temporality: Temporality): boolean {
  return kind !== "gauge" && (temporality === "delta" || (temporality === "lowmemory" && !isCountedElsewhere));
}

function toMetricData(
  { metric, points }: MetricSnapshot,
  window: Window,
  aggregationTemporality: AggregationTemporality,
): MetricData {
  const about = { descriptor: toDescriptor(metric), aggregationTemporality };
  switch (metric.kind) {
    case "counter":
      return { ...about, dataPointType: DataPointType.SUM, isMonotonic: true, dataPoints: numbers(points, window) };
    case "gauge":
      return { ...about, dataPointType: DataPointType.GAUGE, dataPoints: numbers(points, window) };
    case "histogram":
      return { ...about, dataPointType: DataPointType.HISTOGRAM, dataPoints: distributions(metric, points, window) };
  }
}

function toDescriptor({ name, meaning, unit }: Metric): MetricDescriptor {
  return { name, description: meaning, unit, valueType: ValueType.DOUBLE };
}

function numbers(points: readonly Point[], window: Window): DataPoint<number>[] {
  return points.flatMap(({ attributes, value }) =>
    typeof value === "number" ? [{ ...window, attributes: { ...attributes }, value }] : [],
  );
}

function distributions(metric: Metric, points: readonly Point[], window: Window): DataPoint<Histogram>[] {
  const boundaries = [...(metric.bounds ?? [])];
  return points.flatMap(({ attributes, value }) =>
    typeof value === "number"
      ? []
      : [{ ...window, attributes: { ...attributes }, value: toHistogram(value, boundaries) }],
  );
}

function toHistogram({ counts, sum }: Distribution, boundaries: number[]): Histogram {
  const count = counts.reduce((total, one) => total + one, 0);
  return { buckets: { boundaries, counts: [...counts] }, sum, count };
}

function hrTime(epochMs: number): HrTime {
  return [Math.floor(epochMs / 1000), (epochMs % 1000) * 1_000_000];
}

/** Converts running totals into the differences since the last export. */
class Deltas {
  readonly #last = new Map<string, Point["value"]>();

  /** @param first values from before the start, which are not exported */
  constructor(first: readonly MetricSnapshot[]) {
    for (const { metric, points } of first) this.since(metric, points);
  }

  /** The differences since the last call for this metric. */
  since(metric: Metric, points: readonly Point[]): Point[] {
    return points.map(({ attributes, value }) => {
      const series = `${metric.name} ${JSON.stringify(attributes)}`;
      const last = this.#last.get(series) ?? (metric.isCountedElsewhere ? value : undefined);
      this.#last.set(series, value);
      return { attributes, value: last === undefined ? value : difference(value, last) };
    });
  }
}

/**
 * The difference between two values. A counter that has fallen was restarted, for example with Redis, and counts from
 * 0.
 */
function difference(value: Point["value"], last: Point["value"]): number | Distribution {
  if (typeof value === "number") return typeof last === "number" && last <= value ? value - last : value;
  if (typeof last === "number") return value;
  const counts = value.counts.map((count, index) => count - (last.counts[index] ?? 0));
  return { counts, sum: value.sum - last.sum };
}
