import type { Measurement } from "../side-by-side/run.ts";
import { byRound, callsPerRedisCore, callsPerServerCore, type Measure } from "../side-by-side/summary.ts";
import type { Variant } from "../side-by-side/variants.ts";
import { pairedRatios, type Spread, spread } from "../statistics.ts";
import { table } from "../table.ts";

/** Who takes part: this build, the other one, and the other one again, which shows how far two copies lie apart. */
export const SIDES = ["this", "other", "copy"] as const;
export type Side = (typeof SIDES)[number];
/** The program that each side runs. */
export type Programs = Readonly<Record<Side, string>>;

/** What the measurements of one side are called. */
export function nameOf(side: Side, variant: string): string {
  return `${variant} (${side})`;
}

/** CPU that an item takes, one build's divided by another's: 1.10 = the first takes a tenth more. */
export interface Comparison {
  readonly variant: string;
  /** Whose CPU it is. */
  readonly of: "sidecar" | "Redis";
  /** This build : the mean of both copies of the other, a value a set of processes. */
  readonly builds: Spread;
  /** The other build : itself. */
  readonly copies: Spread;
  /** What both were in each set. */
  readonly sets: readonly { readonly builds: number; readonly copies: number }[];
  /** What this build is. "same" = it lies no further from the other than that from itself in most sets. */
  readonly result: "slower" | "faster" | "same";
}

const CORES: readonly (readonly [of: Comparison["of"], measure: Measure])[] = [
  ["sidecar", callsPerServerCore],
  ["Redis", callsPerRedisCore],
];

/**
 * Within a set two copies of a program keep their difference, however many rounds there are: a set is one value.
 * @param sets what each set of processes came to
 */
export function compare(variants: readonly Variant[], sets: readonly (readonly Measurement[])[]): Comparison[] {
  return variants.flatMap(({ name }) =>
    CORES.flatMap(([of, measure]) => {
      const ratios = sets.map((set) => {
        const cost = (side: Side, to: Side) => costRatio(set, measure, nameOf(side, name), nameOf(to, name));
        // Of the logarithms, as ratios want it: between half and double lies the same.
        const builds = Math.sqrt(cost("this", "other") * cost("this", "copy"));
        return { builds, copies: cost("copy", "other") };
      });
      const known = ratios.filter((one) => Number.isFinite(one.builds) && Number.isFinite(one.copies));
      if (known.length === 0) return []; // there is no Redis beneath the embedded store
      const builds = spread(known.map((one) => one.builds));
      const copies = known.map((one) => one.copies);
      return [{ variant: name, of, builds, copies: spread(copies), sets: known, result: resultOf(builds, copies) }];
    }),
  );
}

/** The median of the rounds of one set. Calls a core are the inverse of what a call costs. */
function costRatio(set: readonly Measurement[], measure: Measure, name: string, to: string): number {
  return spread(pairedRatios(byRound(set, to, measure), byRound(set, name, measure))).median;
}

/** By the upper quartile of the copies' differences: on a busy machine one set may be off by half, and says nothing. */
function resultOf(builds: Spread, copies: readonly number[]): Comparison["result"] {
  const distance = (ratio: number) => Math.abs(Math.log(ratio));
  if (distance(builds.median) <= spread(copies.map(distance)).upperQuartile) return "same";
  return builds.median > 1 ? "slower" : "faster";
}

export function comparisonTable(all: readonly Comparison[]): string {
  const header = ["CPU per item", "of", "this build / other", "range", "other / its copy", "range", "this build is"];
  const cells = ({ median, confidence: [from, to] }: Spread) => [
    median.toFixed(2),
    `${from.toFixed(2)}–${to.toFixed(2)}`,
  ];
  const rows = all.map(({ variant, of, builds, copies, result }) => [
    variant,
    of,
    ...cells(builds),
    ...cells(copies),
    result,
  ]);
  return table(header, rows, 2);
}
