/** What `--save` writes: a run's tables and figures into the pages that quote them, and its origin into RESULTS.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { isBudgetTable } from "./budgets.ts";
import type { Results } from "./results.ts";
import type { SuiteResult } from "./suite.ts";

type Run = Pick<SuiteResult, "heading" | "tables" | "figures">;
type Origin = Pick<Results, "machine" | "node" | "commit" | "date">;

/** Heading lines that have a column of their own in the table of saved runs. */
const MACHINE_LINE = /^(machine|disk|node|commit|date) /;

export function saveRun(suite: string, run: SuiteResult): void {
  for (const path of ["../docs/performance.md", "../README.md", "RESULTS.md"]) {
    edit(path, (page) => replaceTables(replaceFigures(page, run.figures), suite, run));
  }
  edit("RESULTS.md", (page) => replaceOrigin(page, suite, run, run.results));
}

function edit(path: string, change: (page: string) => string): void {
  const file = new URL(path, import.meta.url);
  writeFileSync(file, change(readFileSync(file, "utf8")));
}

export function hardwareOf({ cores, cpu }: Origin["machine"]): string {
  return `${cores} cores (${cpu.trim()})`;
}

/** Updates each `<!--=name-->value<!--/-->` whose name is among the figures. */
export function replaceFigures(page: string, figures: Run["figures"]): string {
  return page.replace(/<!--=([\w-]+)-->(.*?)<!--\/-->/g, (_, name: string, value: string) => {
    return `<!--=${name}-->${figures?.[name] ?? value}<!--/-->`;
  });
}

/** Replaces the suite's tables, if the page has them. Targets are left out, because they repeat the figures. */
export function replaceTables(page: string, suite: string, { tables }: Run): string {
  const kept = tables.filter((text) => text !== "" && !isBudgetTable(text));
  const place = new RegExp(`(<!-- last run: ${suite} -->\\n)[\\s\\S]*?(<!-- end -->)`);
  return page.replace(place, (_, start: string, end: string) => `${start}${kept.join("\n\n")}\n${end}`);
}

/** Replaces the suite's row in the table of saved runs. */
export function replaceOrigin(page: string, suite: string, { heading }: Run, origin: Origin): string {
  const row = new RegExp(`^\\| ${suite} \\|.*$`, "m");
  if (!row.test(page)) throw new Error(`bench/RESULTS.md has no row for ${suite}`);
  const { machine, node, commit, date } = origin;
  const method = heading.filter((line) => !MACHINE_LINE.test(line)).map((line) => line.replace(/ +/, ": "));
  const conditions = [hardwareOf(machine), machine.load.toFixed(1), machine.disk.syncP50.toFixed(2), node];
  const cells = [suite, commit, date.slice(0, "2000-01-01".length), ...conditions, method.join("; ")];
  return page.replace(row, () => `| ${cells.join(" | ")} |`);
}
