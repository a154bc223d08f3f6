import { describe, expect, it } from "vitest";
import { RULES } from "../../monitoring/source/rules.ts";
import { RUNBOOKS } from "../../monitoring/source/runbooks.ts";
import { sources } from "../support/tree.ts";

describe("the runbooks", () => {
  it("cover exactly the alerts", () => {
    expect(Object.keys(RUNBOOKS).sort()).toEqual(RULES.map(({ name }) => name).sort());
  });

  it.each([...new Set(Object.values(RUNBOOKS).map(([page]) => page))])("name a page that exists: %s", (page) => {
    const navigation = sources("console/shell.tsx", "console/pages/records.tsx").map(({ text }) => text);
    for (const label of page.split(" > ")) expect(navigation.join()).toContain(`"${label}",`);
  });
});
