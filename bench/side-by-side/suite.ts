import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { describePins } from "../support/pin.ts";
import { NODE_FLAGS } from "../support/servers.ts";
import { checkBudgets } from "./checks.ts";
import { type Offered, offerLoad, rateFor, singleNames } from "./offer.ts";
import { report } from "./report.ts";
import { type Measurement, runRounds } from "./run.ts";
import { type RunningVariant, type RunningVariants, startVariants } from "./running-variants.ts";
import { type Summary, summarize } from "./summary.ts";
import { chooseVariants, ECHO_COPY } from "./variants.ts";
import { describeWarmUp, warmUpAll } from "./warm-up.ts";

const LOOPS = 64;

/** Every variant beside the others, in one run. */
export async function sideBySide(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = deps;
  const { size, seed, loops = LOOPS } = options;
  const machine = describeMachine(workspace.directory);
  const variants = chooseVariants(options.only);
  const { burstMs, warmUp } = size;
  // performance.now() counts from the start of the process, so that a slow start shortens the rest.
  const endsAt = size.secondsMax * 1000;
  const measured: Measurement[] = [];
  let started: RunningVariants | undefined;
  const setsMax = Math.min(size.sets, size.rounds);
  let sets = 0;
  for (; sets < setsMax && (sets === 0 || performance.now() < endsAt); sets++) {
    if (sets > 0) await workspace.reset();
    progress.show(`starting ${variants.length} variants`);
    started = await startVariants(workspace, variants, options);
    const before = Math.max(0, ...measured.map(({ round }) => round));
    const rounds = Math.ceil((size.rounds - before) / (setsMax - sets));
    await warmUpAll(started.runningVariants, { warmUp, loops, signal, progress });
    const run = { before, inAll: size.rounds, rounds, burstMs, loops, seed, endsAt };
    measured.push(...(await runRounds(started.runningVariants, { ...run, signal, progress })));
  }
  const { runningVariants = [], redisVersion } = started ?? {};
  const summaries = summarize(variants, measured);
  const offered = await offerAfterwards(runningVariants, summaries, options, deps);
  const figures = { summaries, offered, budgets: checkBudgets(measured) };
  const run = {
    rounds: summaries[0]?.rounds ?? 0,
    sets,
    burstMs,
    warmUp,
    loops,
    seed,
    redis: redisVersion ?? null,
    flags: NODE_FLAGS,
    pins: workspace.pins ?? null,
  };
  const heading = [
    ...machineLines(machine),
    `flags     ${NODE_FLAGS.join(" ")} for every Node process`,
    `cores     ${describePins(workspace.pins)}`,
    `redis     ${redisVersion ?? "not used"}, on Unix sockets, without persistence`,
    `run       ${run.rounds} rounds, bursts of ${burstMs} ms in random order, ${loops} callers, seed ${seed}`,
    `warm-up   ${describeWarmUp(warmUp)}`,
    `sets      ${sets === 1 ? "one set of processes" : `${sets} sets of processes, one after the other`}`,
  ];
  const copy = summaries.find(({ name }) => name === ECHO_COPY);
  const noise = copy && { callsPerSecond: copy.ratios.throughput, callsPerServerCore: copy.ratios.perServerCore };
  return {
    heading,
    tables: report(figures),
    results: resultsOf({
      suite: options.suite,
      machine,
      noise,
      budgets: figures.budgets,
      variants: summaries.map((one) => ({ ...one, offered: withoutName(offered, one.name) })),
      run,
    }),
  };
}

/** When all bursts are over: nothing that is compared by ratios is disturbed by it. */
async function offerAfterwards(
  runningVariants: readonly RunningVariant[],
  summaries: readonly Summary[],
  { size, rate, seed }: Options,
  { signal, progress }: SuiteDeps,
): Promise<Offered[]> {
  const callsPerSecond = rate ?? rateFor(summaries, singleNames(runningVariants));
  if (callsPerSecond === undefined) return [];
  return offerLoad(runningVariants, {
    rounds: size.offerRounds,
    ms: size.offerMs,
    callsPerSecond,
    seed,
    signal,
    progress,
  });
}

function withoutName(offered: readonly Offered[], name: string): Omit<Offered, "variant"> | null {
  const found = offered.find(({ variant }) => variant === name);
  if (found === undefined) return null;
  const { variant: _, ...rest } = found;
  return rest;
}
