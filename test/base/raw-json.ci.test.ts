import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { RawJson } from "../../src/base/raw-json.ts";
import { expectSameAsJsonParse } from "../support/json-oracle.ts";

const SAMPLE = `{"a": {"b": 1}, "list": [{"a": "é\\n\\u00e9"}, -0.10e+2, true, null, [], {}],
  "\\u0061": {"c": 12345678901234567890123, "": ""}, "__proto__": {"b": "x"}, "é": "],\\"}" } `;
const POINTERS = "a a/b a/c a/ a/c/d list list/0/a list/1 list/01 list/2 list/6 list/length __proto__/b é"
  .split(" ")
  .map((pointer) => pointer.split("/"));

describe("JSON that is read in place", () => {
  it("keeps digits, decodes escapes and uses the last of two properties with one name", () => {
    const raw = RawJson.of(Buffer.from(SAMPLE));
    const found = POINTERS.flatMap((one) => raw?.at(one)?.text() ?? []);
    expect(found).toEqual(["12345678901234567890123", "", "é\né", "-0.10e+2", "x", '],"}']);
  });

  it("agrees with JSON.parse after any truncation, or change of one byte", () => {
    const bytes = Buffer.from(SAMPLE);
    for (let at = 0; at < bytes.length; at++) {
      const [before, after] = [bytes.subarray(0, at), bytes.subarray(at + 1)];
      expectSameAsJsonParse(before, POINTERS);
      for (const other of ["", ...'"\\,:{}[]0e.u- \n\xff']) {
        expectSameAsJsonParse(Buffer.concat([before, Buffer.from(other, "latin1"), after]), POINTERS);
      }
    }
  });

  it("agrees with JSON.parse on any value", async () => {
    const agrees = (value: unknown) => {
      const pointers = Object.keys(value ?? {}).flatMap((key) => [[key], [key, "0"]]);
      expectSameAsJsonParse(Buffer.from(JSON.stringify(value, null, "\t")), pointers);
    };
    await fc.assert(fc.property(fc.jsonValue({ stringUnit: "binary" }), agrees), { seed: 1, numRuns: 300 });
  });

  it("has any depth, unless one is given", () => {
    const bytes = Buffer.from(`[${'{"a":['.repeat(50_000)}${"]}".repeat(50_000)},7]`);
    const depths = [undefined, 100_001, 100_000];
    expect(depths.map((depth) => RawJson.of(bytes, depth)?.at(["1"])?.text())).toEqual(["7", "7", undefined]);
  });
});
