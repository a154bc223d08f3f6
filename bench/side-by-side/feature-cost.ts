/** The sidecar's CPU with a feature, beside the same build without it. */
import { PATHS } from "../latency/report.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { startServer } from "../postgres/subjects.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { ratio, table, whole } from "../table.ts";
import { runRounds } from "./run.ts";
import { startVariants } from "./running-variants.ts";
import { relativeCpu } from "./summary.ts";
import { storeOf, type Variant, variantsNamed } from "./variants.ts";
import { describeWarmUp, warmUpAll } from "./warm-up.ts";

const LOOPS = 64;

interface Feature {
  readonly suite: Options["suite"];
  /** The settings that turn it on. */
  readonly env: Readonly<Record<string, string>>;
  /** Variants with the sizes of their results. Only the client's can differ from 100 bytes. */
  readonly cases: ReadonlyArray<readonly [variant: string, resultBytes: number]>;
}

export async function featureCost(feature: Feature, options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = deps;
  const { suite, cases, env } = feature;
  const { size, seed, loops = LOOPS } = options;
  const { rounds, burstMs, warmUp } = size;
  progress.show("building this checkout");
  buildBundle();
  const machine = describeMachine(workspace.directory);
  const pairs = cases.flatMap(([name, resultBytes]) =>
    variantsNamed([name]).map((path) => {
      const plain: Variant = {
        ...path,
        name: `${name}, ${resultBytes} bytes`,
        resultBytes,
        program: BUNDLE,
        database: 0,
      };
      const shared = `${path.shared ?? name}-${suite}`;
      const featured: Variant = { ...plain, name: `${plain.name}, ${suite}`, shared, env, database: 1 };
      return { labels: [...(PATHS[name] ?? []), whole(resultBytes)], plain, featured };
    }),
  );
  const all = pairs.flatMap(({ plain, featured }) => [plain, featured]);
  await using cleanup = new AsyncDisposableStack();
  const postgres = all.some((one) => storeOf(one) === "postgres") ? (await startServer(cleanup)).server : undefined;
  const { runningVariants } = await startVariants(workspace, all, options, postgres);
  await warmUpAll(runningVariants, { warmUp, loops, signal, progress });
  const run = { before: 0, inAll: rounds, rounds, endsAt: Number.POSITIVE_INFINITY, burstMs, loops, seed };
  const measured = await runRounds(runningVariants, { ...run, signal, progress });
  // Garbage collection and compaction fall into few rounds, so the total is steadier than their median.
  const cpuUs = ({ name }: Variant): number => {
    const own = measured.filter(({ variant }) => variant === name);
    return own.reduce((sum, { serverUs }) => sum + serverUs, 0) / own.reduce((sum, { burst }) => sum + burst.calls, 0);
  };
  const variants = pairs.map(({ labels, plain, featured }) => ({
    name: plain.name,
    labels,
    plainUs: cpuUs(plain),
    featureUs: cpuUs(featured),
    ratio: relativeCpu(measured, featured.name, plain.name),
  }));
  const rows = variants.map((variant) => [
    ...variant.labels,
    (variant.featureUs / variant.plainUs).toFixed(2),
    ratio(variant.ratio),
  ]);
  return {
    heading: [
      ...machineLines(machine),
      `run       ${rounds} rounds, bursts of ${burstMs} ms, ${loops} callers, seed ${seed}`,
      `warm-up   ${describeWarmUp(warmUp)}`,
    ],
    tables: [table(["Store", "Path", "Result, bytes", "Relative sidecar CPU", "By round (quartiles)"], rows, 2)],
    results: resultsOf({ suite, machine, budgets: [], variants, run: { rounds, burstMs, loops, seed } }),
  };
}
