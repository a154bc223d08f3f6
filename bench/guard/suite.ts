import { budgetTable, type Checked } from "../budgets.ts";
import { type PathSummary, summarizePaths } from "../latency/report.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { describeSets, runSets } from "../side-by-side/sets.ts";
import { relativeCpu } from "../side-by-side/summary.ts";
import { variantsNamed } from "../side-by-side/variants.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { decimals, ratio, table, whole } from "../table.ts";

const LOOPS = 64;
const SERVICE = "service";

/** Row titles by variant name, in the table's order. */
const ROWS: Readonly<Record<string, string>> = {
  proxy: "Plain Node proxy",
  guard: "Guard",
  "service-idempotency": "node-idempotency in the service",
  "guard-replay": "Guard, duplicate",
  "service-idempotency-replay": "node-idempotency, duplicate",
};

/** What the guard adds to a request, beside a plain proxy and a library inside the service. */
export async function guard(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const { rounds, sets, burstMs, warmUp } = size;
  const machine = describeMachine(deps.workspace.directory);
  const variants = variantsNamed([SERVICE, ...Object.keys(ROWS)]);
  const [loaded = [], alone = []] = await runSets(variants, [loops, 1], options, deps);
  const [service, ...others] = summarizePaths(variants, { alone, loaded });
  if (service === undefined) throw new Error("the service was not measured");
  const added = others.map((path) => addedTo(service, path));
  const relative = relativeCpu(loaded, "guard", "proxy");
  const budgets: Checked[] = [{ id: "P16", measured: relative }];
  const header = ["Path", "Added p50, ms", "Added p99, ms", "Requests/s", "Added CPU, µs", "Redis CPU, µs"];
  const rows = added.map(({ name, p50Ms, p99Ms, perSecond, serverUs, redisUs }) => [
    ROWS[name] ?? name,
    ...[p50Ms, p99Ms].map((ms) => decimals(ms, 2)),
    ...[perSecond, serverUs, redisUs].map(whole),
  ]);
  const baseline =
    `The service alone takes ${decimals(service.p50Ms, 2)} ms (p50), ${decimals(service.p99Ms, 2)} ms (p99) ` +
    `and ${whole(service.serverUs)} µs of CPU per request.\n` +
    `For a first request, the guard takes ${ratio(relative)} times the CPU of the plain proxy (median and quartiles).`;
  return {
    heading: [...machineLines(machine), `run       ${describeSets(options)}, 1 and ${loops} callers, seed ${seed}`],
    tables: [table(header, rows), baseline, budgetTable(budgets)],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets,
      variants: [service, ...added],
      run: { rounds, sets, burstMs, warmUp, loops, seed },
    }),
  };
}

/** Subtracts the service's own latency, and its CPU if the measured process includes it. */
export function addedTo(service: PathSummary, path: PathSummary): PathSummary {
  return {
    ...path,
    p50Ms: path.p50Ms - service.p50Ms,
    p99Ms: path.p99Ms - service.p99Ms,
    serverUs: path.serverUs - (path.name.startsWith(SERVICE) ? service.serverUs : 0),
  };
}
