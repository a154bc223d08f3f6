import { mergedAndSorted, pairedRatios, percentile, type Spread, spread } from "../statistics.ts";
import type { Measurement } from "./run.ts";

/** Latency of one kind of call, ms, over all rounds. */
interface Latency {
  readonly p50: number;
  readonly p99: number;
}

/** The figures of one variant. A spread is over rounds, and NaN if there is nothing to measure. */
interface Summary {
  readonly callsPerSecond: Spread;
  readonly serverUsPerCall: Spread;
  readonly redisUsPerCall: Spread;
  readonly latencies: Readonly<Record<string, Latency>>;
}

/** A figure of one burst. */
export type Measure = (measurement: Measurement) => number;

const callsPerSecond: Measure = ({ burst }) => burst.calls / burst.seconds;
export const callsPerServerCore: Measure = ({ burst, serverUs }) => burst.calls / serverUs;
export const callsPerRedisCore: Measure = ({ burst, redisUs }) => burst.calls / redisUs;

/** One for each round; NaN where the variant was not measured in it. */
export function byRound(all: readonly Measurement[], name: string, measure: Measure): number[] {
  const rounds = Math.max(0, ...all.map(({ round }) => round));
  return Array.from({ length: rounds }, (_, index) => {
    const found = all.find((one) => one.variant === name && one.round === index + 1);
    return found === undefined ? Number.NaN : measure(found);
  });
}

/** The server's CPU per call as a multiple of the baseline's, paired by round. */
export function relativeCpu(all: readonly Measurement[], name: string, baseline: string): Spread {
  return spread(pairedRatios(byRound(all, baseline, callsPerServerCore), byRound(all, name, callsPerServerCore)));
}

export function summarize(all: readonly Measurement[], name: string): Summary {
  const spreadOf = (measure: Measure) => spread(byRound(all, name, measure).filter(Number.isFinite));
  return {
    callsPerSecond: spreadOf(callsPerSecond),
    serverUsPerCall: spreadOf(({ burst, serverUs }) => serverUs / burst.calls),
    redisUsPerCall: spreadOf(({ burst, redisUs }) => redisUs / burst.calls),
    latencies: latenciesOf(all.filter((one) => one.variant === name)),
  };
}

function latenciesOf(measurements: readonly Measurement[]): Record<string, Latency> {
  const names = new Set(measurements.flatMap(({ burst }) => Object.keys(burst.latencies)));
  const sorted = (name: string) =>
    mergedAndSorted(measurements.map(({ burst }) => burst.latencies[name] ?? new Float64Array()));
  return Object.fromEntries([...names].map((name) => [name, latencyOf(sorted(name))]));
}

/** @param sorted ascending, ms */
function latencyOf(sorted: Float64Array): Latency {
  return { p50: percentile(sorted, 0.5), p99: percentile(sorted, 0.99) };
}
