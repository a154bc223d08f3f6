import { pairedRatios, percentile, spread } from "../statistics.ts";
import { decimals, ratio, table, whole } from "../table.ts";

/** From the commit of a backlog to its last delivery. */
export interface Sample {
  readonly seconds: number;
  /** Of the subject, PostgreSQL and Redis together. */
  readonly cpuUs: number;
}

export interface StreamSample extends Pick<Sample, "seconds"> {
  /** From the commit to the delivery of an unrelated row behind the stream. */
  readonly waitSeconds: number;
}

export interface Variant {
  readonly name: string;
  /** One small backlog per round. */
  readonly samples: readonly Sample[];
  /** One backlog of a single stream per round. */
  readonly streams: readonly StreamSample[];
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
  const delays = variants.map(({ name, delaysMs }) => {
    const sorted = delaysMs.toSorted((a, b) => a - b);
    const ms = [0.5, 0.95].map((share) => whole(percentile(sorted, share)));
    return [name, ...ms];
  });
  const ordered = variants.flatMap(({ name, streams }) => {
    if (streams.length === 0) return [];
    const of = (value: (sample: StreamSample) => number) => spread(streams.map(value)).median;
    const wait = [
      whole(1000 * of((one) => one.waitSeconds)),
      decimals(
        of((one) => one.waitSeconds / one.seconds),
        2,
      ),
    ];
    return [[name, whole(rows.stream / of((one) => one.seconds)), ...wait]];
  });
  const growth = variants.flatMap(({ name, samples, large }) => {
    if (large === undefined) return [];
    const factor = (field: keyof Sample) => decimals(large[field] / median(samples, field), 1);
    return [[name, factor("seconds"), factor("cpuUs"), whole(large.peakMb)]];
  });
  const sizes = `${whole(rows.large)} / ${whole(rows.small)} rows`;
  return [
    table(["Store or library", "Deliveries/s", "Relative rate (quartiles)", "CPU per row, µs"], rates),
    table(["Store or library", "Delay p50, ms", "Delay p95, ms"], delays),
    table(["Store", "One stream, deliveries/s", "Wait behind it, ms", "Wait / the stream's time"], ordered),
    table(["Store", `Time, ${sizes}`, `CPU, ${sizes}`, "Sidecar's peak memory, MB"], growth),
  ];
}
