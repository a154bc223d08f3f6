import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { commandLine } from "../../console/lib/command.ts";
import { formatCount, formatDuration, message } from "../../console/lib/format.ts";
import { hexDump, indentJson } from "../../console/lib/readable.ts";

describe("the console's formats", () => {
  it("indent JSON as JSON.stringify does", async () => {
    const property = fc.property(fc.jsonValue({ maxDepth: 5, stringUnit: "binary" }), (value) => {
      expect(indentJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2));
    });
    await fc.assert(property, { seed: 1 });
  });

  it("keep numbers exact, and leave other text alone", () => {
    expect(indentJson("[18446744073709551615,1.10]")).toBe("[\n  18446744073709551615,\n  1.10\n]");
    expect(indentJson("{not, json}")).toBe("{not, json}");
    expect(formatCount("18446744073709551615")).toBe("18,446,744,073,709,551,615");
  });

  it("keep deeply nested JSON proportional to its size", () => {
    expect(indentJson("[".repeat(2000) + "]".repeat(2000)).length).toBeLessThan(200_000);
  });

  it("dump 16 bytes per line", () => {
    expect(hexDump(new Uint8Array(17).fill(65)).split("\n")[1]).toMatch(/^000010 {2}41 +A$/);
  });

  it.each([
    [0.25, "0.25 ms"],
    [59_999, "59 s"],
    [12_000_000, "3 h 20 min"],
    [2_592_000_000, "30 d"],
  ])("show %d ms as %s", (ms, text) => {
    expect(formatDuration(ms)).toBe(text);
  });

  it.each([
    ["the store is unavailable", "The store is unavailable."],
    ["payments.csv: the file is empty", "payments.csv: the file is empty."],
    ["the export.csv: the file is empty", "the export.csv: the file is empty."],
    ["checkout may not use this namespace", "checkout may not use this namespace."],
    ["to: must be a number", "to must be a number."],
  ])("keep the letter case of a name in %j", (text, shown) => {
    expect(message(text)).toBe(shown);
  });

  it("offer no command for a key that no shell can pass", () => {
    expect(commandLine({ name: "forget", argument: "a\0b", options: {} })).toBeUndefined();
  });
});
