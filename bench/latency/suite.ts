import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { startServer } from "../postgres/subjects.ts";
import { resultsOf } from "../results.ts";
import { hardwareOf } from "../saved-runs.ts";
import { runRounds } from "../side-by-side/run.ts";
import { startVariants } from "../side-by-side/running-variants.ts";
import { variantsNamed } from "../side-by-side/variants.ts";
import { warmUpAll } from "../side-by-side/warm-up.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { latencyTable, PATHS, quotedFigures, summarizePaths } from "./report.ts";

const LOOPS = 64;

/** Latency with one caller and throughput with many, for each store and each way to reach the sidecar. */
export async function latency(options: Options, { workspace, progress, signal }: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const { rounds, burstMs, warmUp } = size;
  const machine = describeMachine(workspace.directory);
  const variants = variantsNamed(Object.keys(PATHS));
  await using cleanup = new AsyncDisposableStack();
  const { server: postgres } = await startServer(cleanup);
  const { runningVariants, redisVersion } = await startVariants(workspace, variants, options, postgres);
  await warmUpAll(runningVariants, { warmUp, loops, signal, progress });
  const run = { before: 0, inAll: rounds, rounds, burstMs, seed, endsAt: Number.POSITIVE_INFINITY, signal, progress };
  const loaded = await runRounds(runningVariants, { ...run, loops });
  const alone = await runRounds(runningVariants, { ...run, loops: 1 });
  const paths = summarizePaths(variants, { alone, loaded });
  return {
    heading: [
      ...machineLines(machine),
      `redis     ${redisVersion}, on a Unix socket, without persistence unless the row names it`,
      `run       ${rounds} rounds of ${burstMs} ms in random order, with 1 and ${loops} callers, seed ${seed}`,
    ],
    tables: [latencyTable(paths)],
    figures: { ...quotedFigures(paths), hardware: hardwareOf(machine) },
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: paths,
      run: { rounds, burstMs, warmUp, loops, seed, redis: redisVersion },
    }),
  };
}
