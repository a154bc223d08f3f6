import { describe, expect, it } from "vitest";
import { RULES } from "../../monitoring/source/rules.ts";
import { RUNBOOKS } from "../../monitoring/source/runbooks.ts";
import { parseCommandLine } from "../support/command-line.ts";
import { sources } from "../support/tree.ts";

describe("the runbooks", () => {
  it("cover exactly the alerts", () => {
    expect(Object.keys(RUNBOOKS).sort()).toEqual(RULES.map(({ name }) => name).sort());
  });

  it.each([...new Set(Object.values(RUNBOOKS))])("name a page and a command that exist: %s, %s", async (page, line) => {
    const navigation = sources("console/shell.tsx", "console/pages/records.tsx").map(({ text }) => text);
    for (const label of page.split(" > ")) expect(navigation.join()).toContain(`"${label}",`);
    expect(await parseCommandLine(line.split(" "))).toEqual({ operands: [], unknown: [] });
  });
});
