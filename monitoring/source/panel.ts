/** A dashboard panel, and helpers for its queries. */
import { NAMESPACE, rate, type Scope, select } from "./expressions.ts";

export interface Panel {
  readonly title: string;
  readonly meaning: string;
  /** Grafana's name of the unit. */
  readonly unit: string;
  readonly kind?: "timeseries" | "stat" | "table";
  /** Width in columns. A row has 24. */
  readonly width?: number;
  readonly max?: number;
  readonly queries: ReadonlyArray<{ readonly expression: string; readonly legend: string }>;
}

const ALL = 'job=~"$job",instance=~"$instance"';
export const HERE: Scope = { all: ALL, namespaced: `${ALL},${NAMESPACE}=~"$namespace"`, range: "$__rate_interval" };

export function query(expression: string, legend = "") {
  return { expression, legend };
}

function legendOf(by: string): string {
  return by.replace(/(\w+),?/g, "{{$1}}");
}

export function perSecond(by: string, ...of: Parameters<typeof rate>) {
  return query(`sum by (${by}) (${rate(...of)})`, legendOf(by));
}

/** For a gauge that every sidecar of a store reports. */
export function highest(by: string, ...of: Parameters<typeof select>) {
  return query(`max by (${by}) (${select(...of)})`, legendOf(by));
}
