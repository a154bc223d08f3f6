import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { describeSets, runSets } from "../side-by-side/sets.ts";
import { relativeCpu } from "../side-by-side/summary.ts";
import type { Variant } from "../side-by-side/variants.ts";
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
export async function access(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const { rounds, sets, burstMs, warmUp } = size;
  const machine = describeMachine(deps.workspace.directory);
  const [measured = []] = await runSets(VARIANTS, [loops], options, deps);
  const rows = SIDECARS.slice(1).map(({ name, title }) => ({
    title,
    ratios: SERVES.map((serves) => relativeCpu(measured, `${name}-${serves}`, `open-${serves}`)),
  }));
  const cells = rows.map(({ title, ratios }) => [
    title,
    ...ratios.flatMap(({ median, lowerQuartile, upperQuartile }) => [
      decimals(median, 2),
      `${decimals(lowerQuartile, 2)}–${decimals(upperQuartile, 2)}`,
    ]),
  ]);
  return {
    heading: [...machineLines(machine), `run       ${describeSets(options)}, ${loops} callers, seed ${seed}`],
    tables: [table(["Sidecar", ...SERVES.flatMap((serves) => [CALLERS[serves], "quartiles"])], cells)],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: rows,
      run: { rounds, sets, burstMs, warmUp, loops, seed },
    }),
  };
}
