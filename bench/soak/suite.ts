import { spawnSync } from "node:child_process";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, SOAK_STORES } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { buildBundle } from "../support/bundle.ts";
import { describePins } from "../support/pin.ts";
import { ensureRedis } from "../support/servers.ts";
import { judge } from "./report.ts";
import { runSoak } from "./run.ts";

/** Whether a sidecar's use of resources and its latency level off under steady mixed traffic. */
export async function soak(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress } = deps;
  const stores = SOAK_STORES.filter((store) => options.only?.includes(store) ?? true);
  const machine = describeMachine(workspace.directory);
  progress.show("building the bundle");
  buildBundle();
  if (stores.includes("redis")) ensureRedis();
  // This process generates the load, so it must stay off the sidecar's core.
  if (workspace.pins) spawnSync("taskset", ["-acp", workspace.pins.caller.join(), String(process.pid)]);
  const heading = [...machineLines(machine), `cores     ${describePins(workspace.pins)}`];
  const runs = [];
  for (const store of stores) {
    const run = await runSoak(store, options, deps);
    runs.push({ store, ...run, ...judge(run.soak) });
    await workspace.reset();
  }
  return {
    heading,
    tables: runs.flatMap(({ lines, tables }) => [lines.join("\n"), ...tables]),
    failures: runs.flatMap(({ store, failures }) => failures.map((failure) => `${store}: ${failure}`)),
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: runs.map((run) => run.soak),
      run: { minutes: options.minutes },
    }),
  };
}
