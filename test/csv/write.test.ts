import * as fc from "fast-check";
import Papa from "papaparse";
import { describe, expect, it } from "vitest";
import { csvRow } from "../../src/csv/write.ts";

const cellsOf = (text: string, delimiter: string) => Papa.parse<string[]>(text, { delimiter }).data.flat();

describe("csvRow", () => {
  it("keeps ordinary text, separators, quotes and line breaks", () => {
    const cells = ["order-17", "", 'say "hi", twice', "two\nlines", "007", "שלום"];
    expect(cellsOf(csvRow(cells).trimEnd(), ",")).toEqual(cells);
  });

  it.each(["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "  =1", "＝1"])("puts an apostrophe before %j", (text) => {
    expect(cellsOf(csvRow([text]), ",")[0]).toMatch(/^'/);
  });

  it("marks each line that may start a formula, and leaves other line breaks alone", () => {
    const breaks = "\n".repeat(500_000);
    expect(cellsOf(csvRow([`a${breaks}b\n\n=1`]).trimEnd(), ",")).toEqual([`a${breaks}b\n'\n'=1`]);
  });

  it("starts no cell with a formula, whichever separator the reader uses", async () => {
    const text = fc.string({ unit: fc.constantFrom(...'=+-@a ;,"\t\r\n') });
    await fc.assert(
      fc.property(fc.array(text), (cells) => {
        expect(csvRow(cells)).not.toMatch(/(^|[;,\t\r\n])[ "]*[=+\-@]/);
      }),
      { seed: 37, numRuns: 1000 },
    );
  });
});
