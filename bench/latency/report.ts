import { WHOLE_STEP } from "../load/protocol.ts";
import type { Measurement } from "../side-by-side/run.ts";
import { summarize } from "../side-by-side/summary.ts";
import { makesPairs, type Variant } from "../side-by-side/variants.ts";
import { decimals, table, whole } from "../table.ts";

/** The store and the path of each row, by variant name, in the table's order. */
export const PATHS: Readonly<Record<string, readonly [store: string, path: string]>> = {
  "embedded-client": ["Embedded", "Client"],
  "embedded-client-replay": ["Embedded", "Client, duplicate"],
  embedded: ["Embedded", "Unary gRPC"],
  "embedded-guard": ["Embedded", "Guard"],
  "postgres-client": ["PostgreSQL", "Client"],
  "postgres-client-replay": ["PostgreSQL", "Client, duplicate"],
  postgres: ["PostgreSQL", "Unary gRPC"],
  "postgres-guard": ["PostgreSQL", "Guard"],
  client: ["Redis", "Client"],
  "client-replay": ["Redis", "Client, duplicate"],
  redis: ["Redis", "Unary gRPC"],
  guard: ["Redis", "Guard"],
  "synced-client": ["Redis, `appendfsync always`", "Client"],
};

/** Figures per operation: a Begin and its Complete, or one duplicate. NaN where a figure does not apply. */
export interface PathSummary {
  readonly name: string;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly perSecond: number;
  readonly serverUs: number;
  readonly redisUs: number;
}

/** Takes latency from the bursts with one caller (`alone`), and throughput and CPU from those with many. */
export function summarizePaths(
  variants: readonly Variant[],
  { alone, loaded }: Readonly<Record<"alone" | "loaded", readonly Measurement[]>>,
): PathSummary[] {
  return variants.map((variant) => {
    const calls = makesPairs(variant) ? 2 : 1;
    const latency = summarize(alone, variant.name).latencies[WHOLE_STEP];
    const summary = summarize(loaded, variant.name);
    return {
      name: variant.name,
      p50Ms: latency?.p50 ?? Number.NaN,
      p99Ms: latency?.p99 ?? Number.NaN,
      perSecond: summary.callsPerSecond.median / calls,
      serverUs: summary.serverUsPerCall.median * calls,
      redisUs: summary.redisUsPerCall.median * calls,
    };
  });
}

export function latencyTable(paths: readonly PathSummary[]): string {
  const rows = paths.map(({ name, p50Ms, p99Ms, perSecond, serverUs }) => [
    ...(PATHS[name] ?? []),
    decimals(p50Ms, 1),
    decimals(p99Ms, 1),
    roundedRate(perSecond),
    whole(serverUs),
  ]);
  return table(["Store", "Path", "p50, ms", "p99, ms", "Operations/s", "Sidecar CPU, µs"], rows, 2);
}

/** The figures that the README quotes: the client's, on the default store. */
export function quotedFigures(paths: readonly PathSummary[]): Record<string, string> {
  const { p50Ms = Number.NaN, perSecond = Number.NaN } = paths.find(({ name }) => name === "embedded-client") ?? {};
  return { "client-ms": decimals(p50Ms, 1), "client-rate": roundedRate(perSecond) };
}

/** More than two digits would only show noise. */
function roundedRate(perSecond: number): string {
  return whole(Number(perSecond.toPrecision(2)));
}
