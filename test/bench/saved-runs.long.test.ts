import { describe, expect, it } from "vitest";
import { budgetTable } from "../../bench/budgets.ts";
import { SAVED_SUITES } from "../../bench/options.ts";
import { replaceOrigin, replaceTables } from "../../bench/saved-runs.ts";
import { spread } from "../../bench/statistics.ts";
import { page } from "../docs/followed.ts";

const MANUAL = page("docs/performance.md");
const RESULTS = page("bench/RESULTS.md");
const disk = { filesystem: "ext4", syncP50: 0.3, syncP95: 0.9 };
const machine = { cpu: "a processor", cores: 2, memoryGib: 4, system: "Linux 6", load: 0.5, disk };
const origin = { machine, node: "v26.0.0", commit: "abc1234", date: "2026-11-22T00:00:00.000Z" };
const run = {
  heading: ["machine   a processor", "redis     7.0.15", "run       3 rounds"],
  tables: ["| a |", "| costs $& |", budgetTable([{ id: "P16", measured: spread([1]) }])],
};

describe("a saved run", () => {
  it.each([
    ["latency", MANUAL],
    ["encryption", RESULTS],
    ["journal-writes", RESULTS],
    ["outbox", RESULTS],
    ["overload", RESULTS],
  ])("replaces only the tables of %s, and leaves out the targets", (suite, text) => {
    const start = `<!-- last run: ${suite} -->\n`;
    const [before, rest = ""] = text.split(start);
    const after = rest.slice(rest.indexOf("<!-- end -->"));
    expect(replaceTables(text, suite, run)).toBe(`${before}${start}| a |\n\n| costs $& |\n${after}`);
  });

  it("leaves a page unchanged that has no tables of the suite", () => {
    expect(replaceTables(MANUAL, "scale", run)).toBe(MANUAL);
  });

  it.each(SAVED_SUITES)("replaces only the row of %s in the table of saved runs", (suite) => {
    const before = RESULTS.split("\n");
    const after = replaceOrigin(RESULTS, suite, run, origin).split("\n");
    const conditions = "2 cores (a processor) | 0.5 | 0.30 | v26.0.0";
    expect(after).toHaveLength(before.length);
    expect(after.filter((line, index) => line !== before[index])).toEqual([
      `| ${suite} | abc1234 | 2026-11-22 | ${conditions} | redis: 7.0.15; run: 3 rounds |`,
    ]);
  });

  it("fails if the table of saved runs has no row for it", () => {
    expect(() => replaceOrigin("nothing", "guard", run, origin)).toThrow("has no row for guard");
  });
});
