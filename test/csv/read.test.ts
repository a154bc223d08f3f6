import { describe, expect, it } from "vitest";
import { type CsvRow, readCsv } from "../../src/csv/read.ts";

/** The reader looks for the header once it has this many characters. */
const HEAD_CHARACTERS = 64 * 1024;
const START = "\ufeffPayments\r\nid;note\r\n";
/** Everything that a piece boundary can cut: line ends, quotes, and characters of several bytes. */
const TAIL = 'a;"x\r\n""y"";z"\r\n\r\nb;é€😀\rc;"end"';
const ENCODINGS = ["utf8", "utf16le"] as const;

async function rowsOf(file: Buffer, cuts: readonly number[]): Promise<CsvRow[]> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (const [index, end] of [...cuts, file.length].entries()) yield file.subarray(cuts[index - 1] ?? 0, end);
  }
  return (await Array.fromAsync(readCsv(pieces(), { column: "id" }))).flat();
}

describe.each(ENCODINGS)("a CSV file in %s", (encoding) => {
  it.each([
    { tail: "well before", padding: 10 },
    { tail: "across", padding: HEAD_CHARACTERS - 32 },
    { tail: "after", padding: HEAD_CHARACTERS },
  ])("has the same rows in any pieces, with its last rows $tail 64 KiB", async ({ padding }) => {
    const long = "p".repeat(padding);
    const file = Buffer.from(`${START}0;${long}\r\n${TAIL}`, encoding);
    const expected = [
      { number: 2, cells: ["id", "note"], isTerminated: true },
      { number: 3, cells: ["0", long], isTerminated: true },
      { number: 4, cells: ["a", 'x\n"y";z'], isTerminated: true },
      { number: 6, cells: ["b", "é€😀"], isTerminated: true },
      { number: 7, cells: ["c", "end"], isTerminated: false },
    ];
    const tailBytes = Buffer.byteLength(`\r\n${TAIL}`, encoding);
    const cuts = [1, 2, 3, 4, ...Array.from({ length: tailBytes }, (_, n) => file.length - tailBytes + n)];
    for (const pieces of [[], cuts, ...cuts.map((cut) => [cut])]) {
      expect(await rowsOf(file, pieces), `cut at ${pieces}`).toEqual(expected);
    }
  });
});
