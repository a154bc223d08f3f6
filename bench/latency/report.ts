import { WHOLE_STEP } from "../load/protocol.ts";
import type { Measurement } from "../side-by-side/run.ts";
import { summarize } from "../side-by-side/summary.ts";
import { makesPairs, type Variant } from "../side-by-side/variants.ts";
import { decimals, table, whole } from "../table.ts";

/** Row titles by variant name, in the table's order. */
export const PATHS: Readonly<Record<string, string>> = {
  client: "TypeScript client, Redis",
  "client-replay": "TypeScript client, Redis, duplicate",
  redis: "Unary gRPC, Redis",
  "redis-batch": "Batches of 100, Redis",
  embedded: "Unary gRPC, embedded",
  "embedded-batch": "Batches of 100, embedded",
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
  const rows = paths.map(({ name, p50Ms, p99Ms, perSecond, serverUs, redisUs }) => [
    PATHS[name] ?? name,
    decimals(p50Ms, 2),
    decimals(p99Ms, 2),
    ...[perSecond, serverUs, redisUs].map(whole),
  ]);
  return table(["Path", "p50, ms", "p99, ms", "Operations/s", "Sidecar CPU, µs", "Redis CPU, µs"], rows);
}

/** The figures of one path that the README quotes. */
export function quotedFigures(paths: readonly PathSummary[], name: "client" | "guard"): Record<string, string> {
  const { p50Ms = Number.NaN, perSecond = Number.NaN } = paths.find((path) => path.name === name) ?? {};
  return { [`${name}-ms`]: decimals(p50Ms, 1), [`${name}-rate`]: whole(Number(perSecond.toPrecision(2))) };
}
