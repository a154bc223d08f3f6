import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../scripts/support/run.ts";
import { commitOf, describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { type Measurement, runRounds } from "../side-by-side/run.ts";
import { startVariants } from "../side-by-side/running-variants.ts";
import { BUILD_VARIANT_NAMES, storeOf, type Variant, variantsNamed } from "../side-by-side/variants.ts";
import { describeWarmUp, warmUpAll } from "../side-by-side/warm-up.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { buildBundle, checkBuilt, copyBundle } from "../support/bundle.ts";
import { describePins } from "../support/pin.ts";
import { NODE_FLAGS } from "../support/servers.ts";
import { compare, comparisonTable, nameOf, type Programs, SIDES } from "./compare.ts";
import { compareStarts, startsTable } from "./starts.ts";

const LOOPS = 64;
const MINUTE_MS = 60_000;

const NOTES = `1.10 means that this build takes 10% more. Each ratio is the median of the sets, followed by their range.
"same" is a difference within what two copies of the other build show in three out of four sets.`;

/** This build and the one in another checkout, in turns, and the other one beside a copy of itself. */
export async function against(checkout: string, options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  checkBuilt(checkout);
  deps.progress.show("building this checkout");
  buildBundle();
  const folder = mkdtempSync(join(tmpdir(), "onceward-against-"));
  try {
    const other = copyBundle(checkout, join(folder, "other"));
    const programs = { this: copyBundle(ROOT, join(folder, "this")), other, copy: other };
    return await compareBuilds(programs, commitOf(checkout), options, deps);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** @param commit of the other build */
export async function compareBuilds(
  programs: Programs,
  commit: string,
  options: Options,
  deps: SuiteDeps,
): Promise<SuiteResult> {
  const { workspace, progress } = deps;
  const { size, seed, loops = LOOPS } = options;
  const machine = describeMachine(workspace.directory);
  const variants = variantsNamed(options.only ?? BUILD_VARIANT_NAMES);
  const sets: (readonly Measurement[])[] = [];
  while (sets.length < size.sets) {
    if (sets.length > 0) await workspace.reset();
    progress.note(`set ${sets.length + 1} of ${size.sets}, ${minutesPassed()} min after the start`);
    sets.push(await measureSet(variants, programs, { ...options, loops, seed: seed + sets.length }, deps, sets.length));
  }
  await workspace.reset();
  const starts = await compareStarts(programs, size.starts, deps);
  const comparisons = compare(variants, sets);
  const rounds = sets.map((set) => Math.max(...set.map(({ round }) => round)));
  const { burstMs, warmUp } = size;
  const heading = [
    ...machineLines(machine),
    `against   ${commit}`,
    `flags     ${NODE_FLAGS.join(" ")} for every Node process`,
    `cores     ${describePins(workspace.pins)}`,
    `run       ${sets.length} sets of processes, ${rounds.join(", ")} rounds, bursts of ${burstMs} ms, seed ${seed}`,
    `warm-up   ${describeWarmUp(warmUp)}`,
  ];
  const noise = Object.fromEntries(comparisons.map(({ variant, of, copies }) => [`${variant}, ${of}`, copies]));
  const tables = [comparisonTable(comparisons), NOTES, startsTable(starts)];
  return {
    heading,
    tables,
    results: resultsOf({
      suite: "against",
      machine,
      noise,
      budgets: [],
      variants: [...comparisons, ...starts],
      run: { against: commit, rounds, burstMs, warmUp, loops, seed, flags: NODE_FLAGS, pins: workspace.pins ?? null },
    }),
  };
}

/** One set of processes: a sidecar for each side and store, which answers all variants of that store. */
async function measureSet(
  variants: readonly Variant[],
  programs: Programs,
  options: Options & { readonly loops: number },
  { workspace, progress, signal }: SuiteDeps,
  before: number,
): Promise<readonly Measurement[]> {
  const { size, loops, seed } = options;
  const setEndsAt = shareOfTime(size.secondsMax * 1000, size.sets - before);
  const sides = variants.flatMap((variant) =>
    SIDES.map((side, database): Variant => {
      const shared = `${side}-${storeOf(variant)}${variant.serves === "guard" ? "-guard" : ""}`;
      return { ...variant, name: nameOf(side, variant.name), shared, database, program: programs[side] };
    }),
  );
  progress.show("starting");
  const { runningVariants } = await startVariants(workspace, sides, options);
  await warmUpAll(runningVariants, { warmUp: size.warmUp, loops, signal, progress });
  const rounds = Math.ceil(size.rounds / size.sets);
  const measured: Measurement[] = [];
  // One variant after the other, so that the sides of one have their turns within a second or two.
  for (const [index, { name }] of variants.entries()) {
    const own = runningVariants.filter(({ variant }) => SIDES.some((side) => variant.name === nameOf(side, name)));
    const endsAt = shareOfTime(setEndsAt, variants.length - index);
    const run = { before: 0, inAll: rounds, rounds, endsAt, burstMs: size.burstMs, loops, seed: seed + index };
    measured.push(...(await runRounds(own, { ...run, signal, progress: { ...progress, note: () => undefined } })));
  }
  return measured;
}

/** When the first of so many parts is to be over that share the time from now on; by performance.now(). */
function shareOfTime(endsAt: number, parts: number): number {
  const now = performance.now();
  return now + (endsAt - now) / parts;
}

function minutesPassed(): string {
  return (performance.now() / MINUTE_MS).toFixed(1);
}
