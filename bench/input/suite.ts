/** Requests and commands whose cost must grow no faster than their input. Each is measured at two sizes. */
import { join } from "node:path";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle, checkBuilt, copyBundle } from "../support/bundle.ts";
import { decimals, table, whole } from "../table.ts";
import { CASES } from "./cases.ts";

/** The larger input is this many times the smaller, so a linear cost has at most this ratio. */
const FACTOR = 4;

export async function input({ suite, against }: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(deps.workspace.directory);
  buildBundle();
  const programs = new Map([["this", BUNDLE]]);
  if (against !== undefined) {
    checkBuilt(against);
    programs.set("other", copyBundle(against, join(deps.workspace.directory, "other")));
  }
  const variants = [];
  for (const { name, unit, size, measure } of CASES) {
    for (const [build, program] of programs) {
      deps.progress.show(`${build} build: ${name}`);
      const costAt = async (count: number) => {
        deps.signal.throwIfAborted();
        await using cleanup = new AsyncDisposableStack();
        return await measure(count, { workspace: deps.workspace, program, cleanup });
      };
      variants.push({ name, build, unit, size, small: await costAt(size), large: await costAt(FACTOR * size) });
    }
  }
  const rows = variants.map(({ name, build, unit, size, small, large }) => {
    return [name, unit, build, ...[size, small, large].map(whole), decimals(large / small, 1)];
  });
  return {
    heading: machineLines(machine),
    tables: [table(["Input", "Cost", "Build", "n", "At n", `At ${FACTOR}n`, "Ratio"], rows, 3)],
    results: resultsOf({ suite, machine, budgets: [], variants, run: {} }),
  };
}
