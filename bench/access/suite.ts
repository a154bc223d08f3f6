import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { type Measurement, runRounds } from "../side-by-side/run.ts";
import { startVariants } from "../side-by-side/running-variants.ts";
import { byRound, callsPerServerCore } from "../side-by-side/summary.ts";
import type { Variant } from "../side-by-side/variants.ts";
import { warmUpAll } from "../side-by-side/warm-up.ts";
import { pairedRatios, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { decimals, table } from "../table.ts";

const LOOPS = 64;

/** One sidecar each. The first is the baseline, and its copy shows the noise. */
const SIDECARS = [
  { name: "open", title: "No access control", secured: undefined },
  { name: "copy", title: "No access control, second copy", secured: undefined },
  { name: "token", title: "Token", secured: "token" },
  { name: "tls", title: "Token and TLS", secured: "tls" },
] as const;
const CALLERS = { redis: "Unary gRPC", library: "TypeScript client" } as const;
const SERVES = ["redis", "library"] as const;

const VARIANTS: readonly Variant[] = SIDECARS.flatMap(({ name, title, secured }) =>
  SERVES.map((serves) => ({ name: `${name}-${serves}`, shared: name, title, secured, serves, calls: "pairs" })),
);

/** The sidecar's CPU per call with a token and with TLS, relative to a sidecar without access control. */
export async function access(options: Options, { workspace, progress, signal }: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const { burstMs, warmUp } = size;
  const rounds = Math.ceil(size.rounds / size.sets);
  const machine = describeMachine(workspace.directory);
  const sets: (readonly Measurement[])[] = [];
  while (sets.length < size.sets) {
    if (sets.length > 0) await workspace.reset();
    const { runningVariants } = await startVariants(workspace, VARIANTS, options);
    await warmUpAll(runningVariants, { warmUp, loops, signal, progress });
    const run = { before: sets.length * rounds, inAll: size.sets * rounds, rounds, burstMs, loops, signal, progress };
    sets.push(await runRounds(runningVariants, { ...run, seed: seed + sets.length, endsAt: Number.POSITIVE_INFINITY }));
  }
  const rows = SIDECARS.slice(1).map(({ name, title }) => ({
    title,
    ratios: SERVES.map((serves) => relativeCpu(sets, `${name}-${serves}`, `open-${serves}`)),
  }));
  const cells = rows.map(({ title, ratios }) => [
    title,
    ...ratios.flatMap(({ median, lowerQuartile, upperQuartile }) => [
      decimals(median, 2),
      `${decimals(lowerQuartile, 2)}–${decimals(upperQuartile, 2)}`,
    ]),
  ]);
  return {
    heading: [
      ...machineLines(machine),
      `run       ${size.sets} sets of ${rounds} rounds of ${burstMs} ms, ${loops} callers, seed ${seed}`,
    ],
    tables: [table(["Sidecar", ...SERVES.flatMap((serves) => [CALLERS[serves], "quartiles"])], cells)],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: rows,
      run: { rounds, sets: size.sets, burstMs, warmUp, loops, seed },
    }),
  };
}

/** Over the rounds of all sets, each paired with the same round of the baseline. */
function relativeCpu(sets: readonly (readonly Measurement[])[], name: string, baseline: string) {
  const rates = (set: readonly Measurement[], variant: string) => byRound(set, variant, callsPerServerCore);
  return spread(sets.flatMap((set) => pairedRatios(rates(set, baseline), rates(set, name))));
}
