import { describe, expect, it } from "vitest";
import { RULES } from "../../monitoring/source/rules.ts";
import { RUNBOOKS } from "../../monitoring/source/runbooks.ts";
import { program } from "../../src/cli/run.ts";
import { sources } from "../support/tree.ts";

describe("the runbooks", () => {
  it("cover exactly the alerts", () => {
    expect(Object.keys(RUNBOOKS).sort()).toEqual(RULES.map(({ name }) => name).sort());
  });

  it.each([...new Set(Object.values(RUNBOOKS))])("name a page and a command that exist: %s, %s", async (page, line) => {
    const navigation = sources("console/shell.tsx", "console/pages/records.tsx").map(({ text }) => text);
    for (const label of page.split(" > ")) expect(navigation.join()).toContain(`"${label}",`);
    const words = line.split(" ");
    let command = await program(words);
    while (command.commands.length > 0) {
      const name = words.shift();
      command = command.commands.find((one) => one.name() === name) ?? expect.fail(`no command ${name}`);
    }
    expect(command.parseOptions(words)).toEqual({ operands: [], unknown: [] });
  });
});
