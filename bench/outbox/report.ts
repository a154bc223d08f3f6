import { pairedRatios, percentile, spread } from "../statistics.ts";
import { decimals, ratio, table, whole } from "../table.ts";

/** From the commit of a backlog to its last delivery. */
export interface Sample {
  readonly seconds: number;
  /** Of the subject, PostgreSQL and Redis together. */
  readonly cpuUs: number;
}

export interface Variant {
  readonly name: string;
  /** One small backlog per round. */
  readonly samples: readonly Sample[];
  /** One backlog of a single stream per round. */
  readonly streams: readonly Sample[];
  /** From the commit of each single row to its delivery. */
  readonly delaysMs: readonly number[];
  readonly large: (Sample & { readonly peakMb: number }) | undefined;
}

/** The first variant is the baseline. */
export function tablesOf(variants: readonly Variant[], rows: Record<"small" | "large" | "stream", number>): string[] {
  const all = (samples: readonly Sample[], field: keyof Sample) => samples.map((sample) => sample[field]);
  const median = (samples: readonly Sample[], field: keyof Sample) => spread(all(samples, field)).median;
  const baseline = all(variants[0]?.samples ?? [], "seconds");
  const rates = variants.map(({ name, samples }, n) => [
    name,
    whole(rows.small / median(samples, "seconds")),
    n === 0 ? "1" : ratio(spread(pairedRatios(baseline, all(samples, "seconds")))),
    whole(median(samples, "cpuUs") / rows.small),
  ]);
  const delays = variants.map(({ name, streams, delaysMs }) => {
    const sorted = delaysMs.toSorted((a, b) => a - b);
    const ms = [0.5, 0.95].map((share) => whole(percentile(sorted, share)));
    return [name, ...ms, streams.length > 0 ? whole(rows.stream / median(streams, "seconds")) : ""];
  });
  const growth = variants.flatMap(({ name, samples, large }) => {
    if (large === undefined) return [];
    const factor = (field: keyof Sample) => decimals(large[field] / median(samples, field), 1);
    return [[name, factor("seconds"), factor("cpuUs"), whole(large.peakMb)]];
  });
  const sizes = `${whole(rows.large)} / ${whole(rows.small)} rows`;
  return [
    table(["Store or library", "Deliveries/s", "Relative rate (quartiles)", "CPU per row, µs"], rates),
    table(["Store or library", "Delay p50, ms", "Delay p95, ms", "One stream, deliveries/s"], delays),
    table(["Store", `Time, ${sizes}`, `CPU, ${sizes}`, "Sidecar's peak memory, MB"], growth),
  ];
}
