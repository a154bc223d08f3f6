import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { pageOf, replaceRun, SECTIONS, type Section } from "../../bench/saved-runs.ts";

function read(suite: Section): string {
  return readFileSync(new URL(`../../bench/${pageOf(suite)}`, import.meta.url), "utf8");
}

function run(commit: string) {
  return { heading: ["machine   a processor", `commit    ${commit}`], tables: ["| a |", `| costs $& ${commit} |`] };
}

describe("the pages of results", () => {
  it("have a place for each suite, and one run in it", () => {
    const pages = [...new Set(SECTIONS.map(read))].join("");
    const suites = [...pages.matchAll(/<!-- last run: (\S+) -->\n([\s\S]*?)<!-- end -->/g)];
    expect(suites.map(([, suite]) => suite).sort()).toEqual([...SECTIONS].sort());
    for (const [, , text = ""] of suites) expect(text.match(/^machine /gm)).toHaveLength(1);
  });

  it.each(SECTIONS)("hold the last run of %s and no earlier one, and all else as it was", (suite) => {
    const page = read(suite);
    const once = replaceRun(page, suite, run("abc1234"));
    const twice = replaceRun(once, suite, run("def5678"));
    expect(twice).not.toContain("abc1234");
    expect(twice).toContain("commit    def5678\n```\n\n| a |\n\n| costs $& def5678 |\n<!-- end -->");
    expect(replaceRun(twice, suite, run("abc1234"))).toBe(once);
    const others = SECTIONS.filter((other) => other !== suite);
    const sectionOf = (page: string, name: string) => page.split(`last run: ${name} -->`)[1]?.split("<!-- end -->")[0];
    for (const other of others) expect(sectionOf(twice, other)).toBe(sectionOf(page, other));
  });

  it("say so where a suite has no place", () => {
    expect(() => replaceRun("nothing", "scale", run("abc1234"))).toThrow("has no place for scale");
  });
});
