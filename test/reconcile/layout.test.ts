/** Which row is taken for the header, and that no mistake about it frees a record. */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { ChosenLayout } from "../../src/csv/layout.ts";
import { CsvError, readCsv } from "../../src/csv/read.ts";
import { SEPARATORS, type Separator } from "../../src/csv/separators.ts";
import { layoutOf } from "../../src/reconcile/files.ts";
import { keyColumnsOf, reconcile } from "../../src/reconcile/reconcile.ts";
import "../support/seeded.ts";
import { compare, DAY, fileOf, unknown } from "./compare.ts";

const PAID = { where: [["status", "paid"]] } as const;
const KEYS = ["order-1013", "order-1014"];
const TABLE = "Id;Referenz;Betrag\nch_1;order-1013;1,00\nch_2;order-1014;7,00\n";

describe("the header", () => {
  it.each([
    [
      "a data row has more cells",
      2,
      "Zahlungen Januar 2027;;;;\nTransaktion;Referenz;Betrag;Status;\nch_1013;order-1013;12,50;Paid;\n" +
        "ch_1014;order-1014;7,00;Paid;Kunde angerufen\n",
    ],
    [
      "a data row has many remarks",
      1,
      "Id;Referenz;;;;\nch_1;order-1013;Kunde;Anruf;offen;Eva\nch_2;order-1014;;;;\nch_3;order-1015;;;;\n",
    ],
    ["the title has commas", 2, `Payments report, 5 January 2027, Acme GmbH;;\n${TABLE}`],
    ["the title has more words between commas", 2, `Payments, refunds, fees, Acme, Berlin\n${TABLE}`],
    [
      "a cell has many commas",
      1,
      "Id;Referenz;Kunde;Status\nch_1;order-1013;Müller, Hans, Hauptstr. 1, Berlin;Paid\nch_2;order-1014;Eva;Paid\n",
    ],
    ["the title has as many cells", 2, `Konto;DE12 3456;Januar 2027\n${TABLE}`],
    ["the title has as many words", 2, `Konto;Giro;Januar\n${TABLE}`],
    ["a wider summary is above it", 4, `Konto;Von;Bis;Summe;Anzahl\nDE12;01.01.;31.01.;8,00;2\n\n${TABLE}`],
    ["a summary is below it", 1, `${TABLE}\nWährung;Anzahl;Summe\nEUR;2;8,00\n`],
    ["a title's cell has several lines", 2, `"Acme GmbH\nBerlin";;\n${TABLE}`],
    ["a title's quotation mark is not closed", 2, `"Acme GmbH\n${TABLE}`],
    ["a column's name has several lines", 2, `Acme;;\n${TABLE.replace("Id", '"Id der\nZahlung"')}`],
  ])("is found without a column's name if %s", async (_how, headerRow, content) => {
    const [records, file] = [KEYS.map((key) => unknown(key)), fileOf(content)];
    expect(await layoutOf(file, undefined)).toEqual({ headerRow, separator: "semicolon" });
    expect(await keyColumnsOf(records, file, {})).toContainEqual({ column: "Referenz", matches: 2 });
    const { result, found } = await compare(KEYS, content, { keyColumn: "Referenz", allSucceeded: true });
    expect([found, result.files]).toMatchObject([KEYS, [{ headerRow, separator: "semicolon" }]]);
  });

  it("is the row that the operator chooses, with the chosen separator", async () => {
    const read = (layout: ChosenLayout) =>
      reconcile([unknown("b")], [{ ...fileOf("key\na\nkey|x\nb|1\n"), ...layout }], { keyColumn: "key" });
    expect(await read({ headerRow: 3 })).toMatchObject({ rows: 1, files: [{ separator: "pipe" }] });
    expect(await read({ separator: "comma" })).toMatchObject({ rows: 3, found: [], files: [{ headerRow: 1 }] });
    await expect(read({ headerRow: 2 })).rejects.toThrow(/no column "key".* \(header row 2, separator tab\)$/);
    await expect(read({ headerRow: 5 })).rejects.toThrow("row 5 is empty");
  });

  it.each([
    ["order-1013", "key,status\norder-1013,paid\nkey,status,note\nb,paid,\n"],
    ["1013", "key,cents,status\n1013,1250,paid\nkey,cents,status,note\nb,1,paid,\n"],
    ["1013", "Report\nOrders 1013/2 and 1014\nkey,status\nb,paid\n"],
    ["order-1013", 'Report\n"Refund of ORDER-1013"\nkey,status\nb,paid\n'],
  ])("leaves %s undecided if a skipped line has it", async (key, file) => {
    const { result, ...keys } = await compare([key, "b", "other"], file, { ...PAID, retryMissing: DAY });
    expect(keys).toMatchObject({ found: ["b"], undecided: [key], missing: ["other"] });
    expect(result.undecided[0]?.note).toMatch(/^row 2 of part-1.csv has this key, but is above the header in row 3/);
  });

  it.each([
    ["0000815", "815"],
    ["ORDER-1013", "order 1013"],
    ["shop-order-1013", "1013"],
    ["3f2b8c1e-9a4d-4e6f-b7c2-1d5e8f9a0b3c", "3f2b8c1e-9a4d-4e6f-b7c2-1d5e8f9a0b3"],
  ])("leaves %s undecided if a skipped line has %s", async (key, cell) => {
    const file = `Jahr,2027\n"${cell}",paid\nkey,status,note\nb,paid,x\n`;
    const keys = await compare([key, "b", "2027-a", "2027-b"], file, { ...PAID, retryMissing: DAY });
    expect(keys).toMatchObject({ found: ["b"], undecided: [key], missing: ["2027-a", "2027-b"] });
  });

  const PAYMENTS = "order-1013,1.00,paid\norder-1014,7.00,paid\n";
  it.each([
    ["a longer table follows", `key,Amount,status\n${PAYMENTS}\nkey,Reason,status\n${"d-1,fraud,lost\n".repeat(5)}`],
    ["wider totals follow", `key,Amount,status,,\n${PAYMENTS}\nCurrency,Count,Gross,Fees,Net\nEUR,2,8.00,0.10,7.90\n`],
    ["only the last row is full", `key,Amount,status,A,B,C,D,E\n${PAYMENTS}o-9,1.00,paid,lost,fraud,won,called,Eva\n`],
    ["its names have numbers", `key,Field 32,status\n${PAYMENTS}`],
  ])("is the first row for the console and the CLI if %s", async (_how, content) => {
    const offered = await keyColumnsOf(
      KEYS.map((key) => unknown(key)),
      fileOf(content),
      {},
    );
    expect(offered).toContainEqual({ column: "key", matches: 2 });
    expect(await compare(KEYS, content, PAID)).toMatchObject({ found: KEYS, result: { files: [{ headerRow: 1 }] } });
  });

  it("may not be repeated in another order if a column's name has a number", async () => {
    const file = `key,Total 2027,status\n${"9001,1.00,paid\n".repeat(30)}Total 2027,key,status\n1.00,4711,paid\n`;
    await expect(compare(["9001", "4711"], file, PAID)).rejects.toThrow("row 32 is a header with its columns");
  });

  it("is not the title of the first of two tables", async () => {
    const file = `Payments,,,\nkey,Amount,status,\n${PAYMENTS}Disputes,,,\nkey,Amount,status,Reason\nd-1,1.00,lost,x\n`;
    expect(await keyColumnsOf([unknown("order-1013")], fileOf(file), {})).toContainEqual({ column: "key", matches: 1 });
  });

  it("may not be repeated with its columns in another order", async () => {
    const file = "key,Total,status\n9001,1.00,paid\nTotal,key,status\n1.00,4711,paid\n";
    await expect(compare(["9001", "4711"], file, PAID)).rejects.toThrow(
      "row 3 is a header with its columns in another",
    );
  });

  it.each([
    ["has no row", ""],
    ["has a failed row", "4711,1.00,failed\n"],
  ])("does not release a short number that %s, and is in a second table's amount column", async (_how, own) => {
    const paid = "900001,1.00,paid\n".repeat(31);
    const file = `key,Total 2027,status\n${own}${paid}Betrag,Bestellung,status\n1.00,4711,paid\n`;
    const options = { ...PAID, failedWhere: [["status", "failed"]], retryMissing: DAY } as const;
    const { result, ...keys } = await compare(["900001", "4711", "4712"], file, options);
    expect(keys).toEqual({ found: ["900001"], failed: [], undecided: ["4711"], missing: ["4712"] });
    expect(result.undecided[0]?.note).toMatch(/^row 3[45] has this key in the column "Total 2027". If .* by its key$/);
  });

  it("does not release a record whose success a stray quotation mark has put into its failed row", async () => {
    const file = 'key,status,item\no-1,failed,"Monitor\no-1,paid,Monitor 27"\no-2,failed,"For o-2,\na gift"\n';
    const options = { ...PAID, failedWhere: [["status", "failed"]] } as const;
    expect(await compare(["o-1", "o-2"], file, options)).toMatchObject({ failed: ["o-2"], undecided: ["o-1"] });
  });

  it("does not release a record with a failed row if a skipped line has its key", async () => {
    const file = "key,status\na,paid\nkey,status,note\na,failed,\n";
    const options = { ...PAID, failedWhere: [["status", "failed"]] } as const;
    expect(await compare(["a"], file, options)).toMatchObject({ failed: [], undecided: ["a"] });
  });

  it("does not release an inner call if a skipped line has the key of its outer record", async () => {
    const inner = { ...unknown("f00d"), parent: unknown("order-1013").address };
    expect((await compare([inner], "Paid: order-1013\nkey,status\nb,paid\n", PAID)).undecided).toEqual(["f00d"]);
  });
});

const separators = fc.constantFrom(...(Object.keys(SEPARATORS) as Separator[]));
const WORDS = ["", "", "key", "status", "paid", "failed", "12,50", "2026-11-30 14:00", "ch_77", "Acme, Berlin", "x|y"];
const cells = fc.oneof(
  { weight: 30, arbitrary: fc.constantFrom(...WORDS.map((word) => (/[,|]/.test(word) ? `"${word}"` : word))) },
  fc.constantFrom('"', '"a""', '"two\nlines"', 'a"b', "1,5", "a;b"),
);
const rowsOf = (maxLength: number) => fc.array(fc.array(cells, { maxLength: 4 }), { maxLength });
const bodies = fc.array(fc.tuple(cells, fc.constantFrom("paid", "failed", ""), cells, cells));
const secondTables = fc
  .tuple(fc.shuffledSubarray(["Betrag", "Bestellung", "status", "Total 2027", "key"], { minLength: 2 }), bodies)
  .map(([header, rows]) => [header, ...rows.map((row) => row.slice(0, header.length))]);
/** Titles, a table and further rows, any of which may be ragged or have broken quoting. */
const sheetsWith = (rest: fc.Arbitrary<string[][]>) =>
  fc
    .tuple(rowsOf(3), bodies, rest)
    .map(([titles, rows, below]) => [...titles, ["key", "status", "Amount", "note"], ...rows, ...below]);
const sheets = sheetsWith(fc.oneof(rowsOf(2), secondTables));
const layouts = fc.record(
  { headerRow: fc.integer({ min: 1, max: 5 }), separator: separators },
  { requiredKeys: [] },
) satisfies fc.Arbitrary<ChosenLayout>;

function rejected(error: unknown): string {
  if (error instanceof CsvError) return error.message;
  throw error;
}

describe("in any file", () => {
  it("a record whose key occurs anywhere is never missing, whatever is taken for the header", async () => {
    const keys = fc.constantFrom(
      ...["order-1013", "o7", "shop:9:a", "20270113", "2026-12-24", "bö-2", "a,b;c|d", "#17", "two words", "-+-"],
      ...["6f9619ff-8b86-d011-b42d-00c04fc964ff", "7", "815", "0815", "4711", "104234"],
    );
    const around = fc.constantFrom(["", ""], ['"', '"'], ["Order ", ":refund"], ['"', ""], ["", '"'], ["9 ", " 9.50"]);
    const place = fc.tuple(fc.nat(), fc.nat(), around);
    const choices = fc.record({ layout: fc.oneof(fc.constant({}), layouts), column: fc.nat(), inText: fc.boolean() });
    let compared = 0;
    const property = fc.property(
      sheets,
      separators,
      keys,
      place,
      choices,
      async (sheet, separator, key, at, chosen) => {
        const [row, column, [before, after]] = at;
        const lines = sheet.map((one, n) =>
          n === row % sheet.length ? one.toSpliced(column % 5, 1, before + key + after) : one,
        );
        const text = lines.map((one) => `${one.join(SEPARATORS[separator])}\n`).join("");
        const file = { ...fileOf(text), ...chosen.layout };
        const records = [unknown(key), unknown("elsewhere-55")];
        const offered = await keyColumnsOf(records, file, {}).catch(rejected);
        if (typeof offered === "string") return;
        const keyColumn = offered[chosen.column % offered.length]?.column ?? "key";
        const conditions = offered.some((one) => one.column === "status")
          ? { failedWhere: [["status", "failed"] as const] }
          : {};
        const options = { keyColumn, keyInText: chosen.inText, retryMissing: DAY, trustKeyColumn: true, ...conditions };
        const result = await reconcile(records, [file], options).catch(rejected);
        if (typeof result === "string") return;
        compared++;
        expect(result.missing, text).toMatchObject([{ record: records[1], retry: true }]);
      },
    );
    await fc.assert(property, { numRuns: 400 });
    expect(compared).toBeGreaterThan(100);
  });

  it("the console, which reads large pieces, gets the CLI's rows for each key column that it offers", async () => {
    const read = (text: string, size: number, options: Parameters<typeof readCsv>[1]) =>
      Array.fromAsync(readCsv(fileOf(text, "", size).bytes(), options)).then((rows) => rows.flat(), rejected);
    const property = fc.property(sheetsWith(rowsOf(2)), separators, layouts, async (sheet, separator, layout) => {
      const text = sheet.map((row) => row.join(SEPARATORS[separator])).join("\r\n");
      const rows = await read(text, 2 ** 20, layout);
      const offered = typeof rows === "string" ? [undefined] : (rows[0]?.cells.filter(Boolean) ?? []);
      for (const column of offered) expect(await read(text, 5, { ...layout, column }), text).toEqual(rows);
    });
    await fc.assert(property, { seed: 156, numRuns: 200 });
  });

  it("the console's first guess of the header gives the CLI's rows, or releases no record that has a row", async () => {
    const keys = ["order-1013", "4711", "order-1014"];
    const records = keys.map((key) => unknown(key));
    const places = fc.array(fc.tuple(fc.nat(), fc.nat(3)), { minLength: keys.length, maxLength: keys.length });
    const seen = { same: 0, other: 0 };
    const property = fc.property(sheets, separators, places, async (sheet, separator, at) => {
      const lines = sheet.map((row) => [...row]);
      for (const [n, [row, column]] of at.entries()) lines[row % lines.length]?.splice(column, 1, keys[n] ?? "");
      const text = lines.map((one) => `${one.join(SEPARATORS[separator])}\n`).join("");
      const offered = await keyColumnsOf(records, fileOf(text), {}).catch(rejected);
      const keyColumn = typeof offered === "string" ? undefined : offered.toSorted((a, b) => b.matches - a.matches)[0];
      if (keyColumn === undefined) return;
      const read = (column: string) =>
        compare(keys, text, { keyColumn: column, retryMissing: DAY, trustKeyColumn: true }).catch(rejected);
      const [inConsole, inCli] = [await read(keyColumn.column), await read("key")];
      if (typeof inConsole === "string") return;
      const isSame = typeof inCli !== "string" && isDeepStrictEqual(inConsole.result.files, inCli.result.files);
      seen[isSame ? "same" : "other"]++;
      const inFile = keys.filter((key) => lines.some((row) => row.includes(key)));
      expect(
        [...inConsole.missing, ...inConsole.failed].filter((key) => inFile.includes(key)),
        text,
      ).toEqual([]);
    });
    await fc.assert(property, { numRuns: 150 });
    expect(Math.min(seen.same, seen.other)).toBeGreaterThan(3);
  });

  it.each([
    ["a row is over 1 MiB long", `key,note\na,${"x".repeat(1_500_000)}\nb,y\n`],
    ["a better header follows the first 64 KiB", `key\n${"7".repeat(70_000)}\nkey,status\no-1,paid\no-2,paid\n`],
  ])("the size of the pieces does not matter if %s", async (_how, text) => {
    const read = (size: number) => compare(["b"], text, {}, size).then(({ result }) => result.files, rejected);
    expect(await read(2 ** 20)).toEqual(await read(2 ** 16));
  });
});
