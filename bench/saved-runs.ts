/** What `--save` writes: a run's tables into the manual, and its machine and method into bench/RESULTS.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { isBudgetTable } from "./budgets.ts";
import type { Section } from "./options.ts";
import type { Results } from "./results.ts";
import type { SuiteResult } from "./suite.ts";

type Run = Pick<SuiteResult, "heading" | "tables" | "figures">;
type Origin = Pick<Results, "machine" | "node" | "commit" | "date">;

/** Heading lines that have a column of their own in the table of saved runs. */
const MACHINE_LINE = /^(machine|disk|node|commit|date) /;

export function saveRun(section: Section, run: Run, origin: Origin): void {
  edit("../docs/performance.md", (page) => replaceTables(replaceFigures(page, run.figures), section, run, origin));
  edit("../README.md", (page) => replaceFigures(page, run.figures));
  edit("RESULTS.md", (page) => replaceOrigin(page, section, run, origin));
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

/** Replaces the section's tables in the manual, and names the hardware if it is not the one that the page states. */
export function replaceTables(page: string, section: Section, { tables }: Run, { machine }: Origin): string {
  // The manual states each figure once, and a target would repeat it.
  const kept = tables.filter((text) => text !== "" && !isBudgetTable(text));
  if (kept.length === 0) return page;
  const place = new RegExp(`(<!-- last run: ${section} -->\\n)[\\s\\S]*?(<!-- end -->)`);
  if (!place.test(page)) throw new Error(`docs/performance.md has no place for ${section}`);
  const hardware = hardwareOf(machine);
  if (!page.includes(`<!--=hardware-->${hardware}<!--/-->`)) kept.push(`Measured on ${hardware}.`);
  return page.replace(place, (_, start: string, end: string) => `${start}${kept.join("\n\n")}\n${end}`);
}

/** Replaces the section's row in the table of saved runs. */
export function replaceOrigin(page: string, section: Section, { heading }: Run, origin: Origin): string {
  const row = new RegExp(`^\\| ${section} \\|.*$`, "m");
  if (!row.test(page)) throw new Error(`bench/RESULTS.md has no row for ${section}`);
  const { machine, node, commit, date } = origin;
  const method = heading.filter((line) => !MACHINE_LINE.test(line)).map((line) => line.replace(/ +/, ": "));
  const conditions = [hardwareOf(machine), machine.load.toFixed(1), machine.disk.syncP50.toFixed(2), node];
  const cells = [section, commit, date.slice(0, "2000-01-01".length), ...conditions, method.join("; ")];
  return page.replace(row, () => `| ${cells.join(" | ")} |`);
}
