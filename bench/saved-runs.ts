import { readFileSync, writeFileSync } from "node:fs";
import { isBudgetTable } from "./budgets.ts";
import { SOAK_STORES, SUITES, type SuiteName } from "./options.ts";
import type { SuiteResult } from "./suite.ts";

/** A place for a saved run. Each suite has one, as does `--against`, but the soak has one per store. */
export type Section = SuiteName | "against" | `soak-${(typeof SOAK_STORES)[number]}`;

export const SECTIONS: readonly Section[] = [...SUITES, "against" as const].flatMap((suite): Section[] =>
  suite === "soak" ? SOAK_STORES.map((store) => `soak-${store}` as const) : [suite],
);

const MANUAL = "../docs/performance.md";

/** Where the last run of a suite is kept, from this folder. */
export function pageOf(suite: Section): string {
  return ["side-by-side", "against", "embedded", "scale"].includes(suite) ? "RESULTS.md" : MANUAL;
}

type Run = Pick<SuiteResult, "heading" | "tables" | "figures">;

/** Pages that quote figures, from this folder. */
const QUOTING_PAGES = ["../README.md", MANUAL];

/** Writes a run into its page, in place of the last one of its suite. */
export function saveRun(suite: Section, run: Run): void {
  const page = new URL(pageOf(suite), import.meta.url);
  writeFileSync(page, replaceRun(readFileSync(page, "utf8"), suite, run));
  for (const path of QUOTING_PAGES) {
    const quoting = new URL(path, import.meta.url);
    writeFileSync(quoting, replaceFigures(readFileSync(quoting, "utf8"), run.figures));
  }
}

/** Updates each `<!--=name-->value<!--/-->` whose name is among the figures. */
export function replaceFigures(page: string, figures: Run["figures"]): string {
  return page.replace(/<!--=([\w-]+)-->(.*?)<!--\/-->/g, (_, name: string, value: string) => {
    return `<!--=${name}-->${figures?.[name] ?? value}<!--/-->`;
  });
}

/** The page with that run in place of the last one of its suite. All else on it stays. */
export function replaceRun(page: string, suite: Section, { heading, tables }: Run): string {
  const section = new RegExp(`(<!-- last run: ${suite} -->\\n)[\\s\\S]*?(<!-- end -->)`);
  if (!section.test(page)) throw new Error(`${pageOf(suite)} has no place for ${suite}`);
  // The manual states each figure once, and a budget would repeat it.
  const kept = tables.filter((text) => text !== "" && !(pageOf(suite) === MANUAL && isBudgetTable(text)));
  const parts = ["```text", ...heading, "```", "", kept.join("\n\n"), ""].join("\n");
  return page.replace(section, (_, start: string, end: string) => `${start}${parts}${end}`);
}
