import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { FirstRows } from "../../src/reconcile/first-rows.ts";
import { keyColumnsOf, type ReconcileOptions } from "../../src/reconcile/reconcile.ts";
import { compare, fileOf, PAID, unknown } from "./compare.ts";

const CLEAN =
  'id,key,status,note\nch_1,007,paid,"a, b"\nch_2,bö-2,paid,"two\nlines"\nch_3,o-3,failed,\nch_4,o-9,paid,\n';
const RECORDS = ["007", "7", "bö-2", "o-3", "o-4"];

describe("an export as people save it", () => {
  const utf16 = Buffer.from(`\ufeff${CLEAN.replaceAll(",", "\t")}`, "utf16le");
  it.each<[string, string | Buffer]>([
    ["clean", CLEAN],
    ["with a BOM and CRLF", `\ufeff${CLEAN.replaceAll("\n", "\r\n")}`],
    ["with a NUL in a note", CLEAN.replace("a, b", "a\0b")],
    ["with NULs after its last row", `${CLEAN}\0\0\0`],
    ["with CR only", CLEAN.replaceAll("\n", "\r")],
    ["without a last line end", CLEAN.trimEnd()],
    ["with semicolons and a sep line", `sep=;\n${CLEAN.replaceAll(",", ";")}`],
    ["as UTF-16 with tabs", utf16],
    ["as big-endian UTF-16", Buffer.from(utf16).swap16()],
    ["with title rows", `"Payments" of May\nSorted by,key\n,,,\n${CLEAN}`],
    ["with empty rows and a footer", `${CLEAN.replace("ch_3", "\n,,,\nch_3")}\nTotal`],
    ["with other letter case and spaces", CLEAN.replace("key,status", " KEY , Status").replaceAll(",paid", " , PAID")],
    ["with keys protected as text", CLEAN.replace("007", '"=""007"""').replace("o-3", "'o-3")],
    ["with decomposed accents", CLEAN.normalize("NFD")],
    ["joined from two files", CLEAN.replace("ch_3", "\ufeffid,key,status,note\nch_3")],
  ])("gives the same result %s", async (_how, file) => {
    for (const size of [1, 65_536]) {
      const expected = { found: ["007", "bö-2"], missing: ["7", "o-4"], undecided: ["o-3"] };
      expect(await compare(RECORDS, file, PAID, size)).toMatchObject(expected);
    }
  });

  it("leaves a key that is padded with NULs undecided", async () => {
    const compared = await compare(["a", "b", "c"], "key,status\na,paid\nb\0\0,paid\n", PAID);
    expect(compared).toMatchObject({ found: ["a"], undecided: ["b"], missing: ["c"] });
  });

  it("reads the same rows wherever the file is cut into pieces", async () => {
    const rows = Array.from({ length: 6000 }, (_, n) => `"k""${n}","a\r\nb,ü"\r\n`);
    const keys = ['k"0', 'k"3333', 'k"5999'];
    await fc.assert(
      fc.property(fc.integer({ min: 7, max: 70_000 }), async (size) => {
        const { result } = await compare(keys, `key,note\r\n${rows.join("")}`, { allSucceeded: true }, size);
        expect(result).toMatchObject({
          rows: 6000,
          repeatedRows: 0,
          found: [{ row: 2 }, { row: 3335 }, { row: 6001 }],
        });
      }),
      { seed: 37, numRuns: 15 },
    );
  });

  it.each<[string | Buffer, RegExp, Partial<ReconcileOptions>?]>([
    ["key\n1.2E+15\n", /row 2 has the key 1\.2E\+15: a spreadsheet .* import that column as text/],
    ["key;x\n1,23457E+15;1\n", /row 2 has the key 1,23457E\+15/],
    ["key,id\no-3,4.1E+17\n", /row 2 has the result 4\.1E\+17/, { resultColumn: "id" }],
    ["title\nid,keys,status\n", /no column "key"\. Did you mean "keys"\? The columns are: id, keys, status/],
    ["key,Key,KEY \n", /columns 1 and 2 are both named "kEy"/, { keyColumn: "kEy" }],
    [CLEAN, /no row matches .* "status" has values such as "paid", "failed"/, { where: [["status", "ok"]] }],
    ['key,x\no-1,1\n"o-2,2\no-3,3\n', /row 3 has a quotation mark that is not closed/],
    [`key,x\n"${"o-2,2\n".repeat(300_000)}`, /row 2 has a quotation mark/],
    ["x,key\n1,50,o-3\n", /row 2 has 3 cells, but the header has 2/],
    ["x,key,y\n1,o-1,2\n1,o-3", /ends in the middle of row 3/],
    [Buffer.from(CLEAN, "latin1"), /row 3, column "key" is not UTF-8/],
    [Buffer.from(CLEAN, "utf16le"), /UTF-16 without a byte order mark: save it as UTF-8/],
    [Buffer.from(CLEAN, "utf16le").swap16(), /UTF-16 without a byte order mark: save it as UTF-8/],
    [
      Buffer.concat([Buffer.from(`key,x\n${"o-1,1\n".repeat(50)}`), Buffer.from("o-3,1\n", "utf16le")]),
      /row 52, column "key" is not UTF-8/,
    ],
    [Buffer.from("PK\u0003\u0004…"), /a workbook .* save the sheet as CSV/],
    ["\n\n", /the file is empty/],
  ])("is rejected with its cause, case %#", async (file, message, options = {}) => {
    await expect(compare(RECORDS, file, options)).rejects.toThrow(message);
  });

  it("ignores invalid bytes in a column that it does not use", async () => {
    expect((await compare(["o-1"], Buffer.from("key,status,name\no-1,paid,Müller\n", "latin1"), PAID)).found).toEqual([
      "o-1",
    ]);
  });
});

describe("matching", () => {
  it("finds a record by its downstream key", async () => {
    const records = [unknown("1", "a"), unknown("1", "b")];
    const { result } = await compare(records, `key\n${effectIdOf(unknown("1", "b").address)}\n`);
    expect(result).toMatchObject({ found: [{ record: records[1] }], missing: [{ record: records[0] }] });
  });

  it("leaves a key undecided that several records have, even if only one is unknown", async () => {
    const { result } = await compare([unknown("1", "a"), unknown("1", "b", "IN_PROGRESS")], "key\n1\n");
    const ambiguous = { note: "the key in row 2 matches 2 records" };
    expect(result).toMatchObject({ found: [], undecided: [ambiguous, ambiguous] });
  });

  it.each([
    ["DEAD_LETTERED", /^row 2 has this key, but the record is dead-lettered: a retry may repeat the effect/],
    ["RETRYABLE", /the record is retryable: a retry may repeat the effect/],
    ["IN_PROGRESS", /the record is in progress: compare again/],
  ])("reports a record in the state %s only if the provider has its effect", async (state, note) => {
    const records = ["o-1", "o-2", "o-3"].map((key) => unknown(key, "", state));
    const { result, ...keys } = await compare(records, "key,status\no-1,paid\no-2,failed\n", PAID);
    expect(keys).toEqual({ found: [], failed: [], missing: [], undecided: ["o-1"] });
    expect(result.undecided[0]?.note).toMatch(note);
  });

  it("trusts a condition on a status column, whatever other status columns say", async () => {
    const { found } = await compare(["o-1"], "key,status,refund status\no-1,paid,failed\n", PAID);
    expect(found).toEqual(["o-1"]);
  });

  it("reports repeated keys, also of finished effects, but not a failed try before a success", async () => {
    const file = "key,status\no-1,failed\no-1,paid\no-2,paid\no-3,paid\no-2,paid\no-3,paid\no-2,paid\n";
    expect(await compare(["o-1", "o-3"], file, PAID)).toMatchObject({
      found: ["o-1", "o-3"],
      result: {
        repeatedRows: 3,
        repeated: [
          { key: "o-2", firstRow: 4, lastRow: 8, count: 3 },
          { key: "o-3", firstRow: 5, lastRow: 7, count: 2 },
        ],
      },
    });
  });

  it("reports no double charge for rows whose status has no meaning yet", async () => {
    expect((await compare(["a"], "key,Record Type\na,Received\na,Refused\n")).result.repeated).toEqual([]);
  });

  it("does not choose between two results", async () => {
    expect((await compare(["o-1"], "key,id\no-1,a\no-1,b\n", { resultColumn: "id" })).undecided).toEqual(["o-1"]);
  });

  it("accepts any listed value of a column, and needs every listed column", async () => {
    const where = [
      ["s", "a"],
      ["s", "b"],
      ["live", "true"],
    ] as const;
    const { found, result } = await compare(["1", "2", "3"], "key,s,live\n1,a,TRUE\n2,b,true\n3,a,false\n", { where });
    expect(found).toEqual(["1", "2"]);
    expect(result.undecided).toMatchObject([{ note: 'row 4 has s "a" and live "false"' }]);
  });

  it("warns if nothing matches", async () => {
    expect((await compare(["other"], CLEAN)).result.warnings).toEqual([expect.stringMatching(/^No row matches/)]);
  });

  it("counts the matches of each column, below title rows", async () => {
    expect(
      await keyColumnsOf(
        RECORDS.map((key) => unknown(key)),
        fileOf(`Payments,May\n${CLEAN}`),
        {},
      ),
    ).toEqual(Object.entries({ id: 0, key: 3, status: 0, note: 0 }).map(([column, matches]) => ({ column, matches })));
  });

  it("confuses none of 300,000 similar keys, and finds each again", () => {
    const rows = new FirstRows();
    const numbers = Array.from({ length: 300_000 }, (_, n) => n + 1);
    expect(numbers.filter((n) => rows.add(`order-${n}`, n) !== n)).toEqual([]);
    expect(numbers.filter((n) => rows.add(`order-${n}`, 1e6) !== n)).toEqual([]);
  });
});
