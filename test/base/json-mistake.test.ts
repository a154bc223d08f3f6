import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { jsonMistake } from "../../src/base/json-mistake.ts";
import "../support/seeded.ts";

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

describe("a mistake in JSON", () => {
  it.each([
    ['{"amount": 100 "currency": "EUR"}', "line 1, column 16: a comma is missing"],
    ['{\r\n  "a": 1,\r\n}', "line 3, column 1: trailing comma before }"],
    ["[1, 2,]", "line 1, column 7: trailing comma before ]"],
    ["{'a': 1}", 'line 1, column 2: strings and field names need double quotes (")'],
    ["{“a”: 1}", 'line 1, column 2: strings and field names need double quotes (")'],
    ["{a: 1}", 'line 1, column 2: strings and field names need double quotes (")'],
    ['{"a" 1}', "line 1, column 6: a colon is missing"],
    ['{"a": True}', 'line 1, column 7: strings and field names need double quotes (")'],
    ['{"a":\u00a01}', "line 1, column 6: \\u{a0} is not valid whitespace"],
    ['// order\n{"a": 1}', "line 1, column 1: JSON has no comments"],
    ['{"a": "x', 'line 1, column 7: the string that starts here has no closing " on its line'],
    ['{"a": "x\ny"}', 'line 1, column 7: the string that starts here has no closing " on its line'],
    ['{"a": "x\ty"}', "line 1, column 7: escape a tab or control character in a string, as in \\t"],
    ['{"a": }', "line 1, column 7: a value is missing"],
    ["[1.]", "line 1, column 2: invalid number"],
    ['{"a": "C:\\temp\\x"}', "line 1, column 7: escape \\ in a string as \\\\"],
    ['{"a": 1', "line 1, column 8: unexpected end of input"],
    ["", "line 1, column 1: unexpected end of input"],
    ['{"a": 1}\n{"a": 2}', "line 2, column 1: unexpected data after the value"],
  ])("is told by its place and its cause: %j", (text, told) => {
    expect(jsonMistake(text)).toBe(told);
  });

  it("does not overflow the stack in deeply nested input", () => {
    expect(jsonMistake("[".repeat(1_000_000))).toBe("line 1, column 1000001: unexpected end of input");
    expect(jsonMistake("[".repeat(100_000) + "]".repeat(100_000))).toBeUndefined();
  });

  it("is found where JSON.parse finds one, and nowhere else", async () => {
    const near = fc
      .json({ maxDepth: 3 })
      .chain((text) =>
        fc
          .tuple(fc.nat(text.length), fc.nat(2), fc.constantFrom("", ",", '"', "}", "\\", "\n", "0", "-", "\u007f"))
          .map(([at, cut, put]) => text.slice(0, at) + put + text.slice(at + cut)),
      );
    await fc.assert(
      fc.property(fc.oneof(fc.json(), near, fc.string()), (text) => {
        expect(jsonMistake(text) ?? "none").toMatch(isJson(text) ? /^none$/ : /^line \d+, column \d+: /);
      }),
      { numRuns: 3000 },
    );
  });
});
