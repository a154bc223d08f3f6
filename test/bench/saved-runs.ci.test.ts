import { describe, expect, it } from "vitest";
import { budgetTable } from "../../bench/budgets.ts";
import { SECTIONS } from "../../bench/options.ts";
import { replaceFigures, replaceOrigin, replaceTables } from "../../bench/saved-runs.ts";
import { spread } from "../../bench/statistics.ts";
import { page } from "../docs/followed.ts";

const MANUAL = replaceFigures(page("docs/performance.md"), { hardware: "2 cores (a processor)" });
const RESULTS = page("bench/RESULTS.md");
const disk = { filesystem: "ext4", syncP50: 0.3, syncP95: 0.9 };
const machine = { cpu: "a processor", cores: 2, memoryGib: 4, system: "Linux 6", load: 0.5, disk };
const origin = { machine, node: "v26.0.0", commit: "abc1234", date: "2026-11-22T00:00:00.000Z" };
const run = {
  heading: ["machine   a processor", "redis     7.0.15", "run       3 rounds"],
  tables: ["| a |", "| costs $& |", budgetTable([{ id: "P16", measured: spread([1]) }])],
};

describe("a saved run", () => {
  // The scale suite saves figures only.
  it.each(SECTIONS.filter((section) => section !== "scale"))("replaces only the tables of %s", (section) => {
    const start = `<!-- last run: ${section} -->\n`;
    const [before, rest = ""] = MANUAL.split(start);
    const after = rest.slice(rest.indexOf("<!-- end -->"));
    expect(replaceTables(MANUAL, section, run, origin)).toBe(`${before}${start}| a |\n\n| costs $& |\n${after}`);
  });

  it.each(SECTIONS)("replaces only the row of %s in the table of saved runs", (section) => {
    const [before, after] = [RESULTS.split("\n"), replaceOrigin(RESULTS, section, run, origin).split("\n")];
    const conditions = "2 cores (a processor) | 0.5 | 0.30 | v26.0.0";
    expect(after).toHaveLength(before.length);
    expect(after.filter((line, index) => line !== before[index])).toEqual([
      `| ${section} | abc1234 | 2026-11-22 | ${conditions} | redis: 7.0.15; run: 3 rounds |`,
    ]);
  });

  it("names its hardware if the manual states other hardware", () => {
    const saved = replaceTables(MANUAL, "guard", run, { ...origin, machine: { ...machine, cores: 8 } });
    expect(saved).toContain("| costs $& |\n\nMeasured on 8 cores (a processor).\n<!-- end -->");
  });

  it("needs no place in the manual if it has no tables", () => {
    expect(replaceTables(MANUAL, "scale", { ...run, tables: [] }, origin)).toBe(MANUAL);
  });

  it("fails if a page has no place for it", () => {
    expect(() => replaceTables("nothing", "guard", run, origin)).toThrow("has no place for guard");
    expect(() => replaceOrigin("nothing", "guard", run, origin)).toThrow("has no row for guard");
  });
});
