import { hash } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { whyNotApplicable } from "../../src/reconcile/decisions.ts";
import { FirstRows } from "../../src/reconcile/first-rows.ts";
import { FirstVisits } from "../../src/reconcile/first-visits.ts";
import { KeyFilter } from "../../src/reconcile/key-filter.ts";
import { parsePeriod, periodText } from "../../src/reconcile/period.ts";
import { keyColumnsOf, type ReconcileOptions, reconcile } from "../../src/reconcile/reconcile.ts";
import { compare, DAY, fileOf, unknown } from "./compare.ts";

const CLEAN =
  'id,key,status,note\nch_1,007,paid,"a, b"\nch_2,bö-2,paid,"two\nlines"\nch_3,o-3,failed,\nch_4,o-9,paid,\n';
const RECORDS = ["007", "7", "bö-2", "o-3", "o-4"];
const PAID = { where: [["status", "paid"]] } as const;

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

describe("a key that a spreadsheet may have changed", () => {
  it.each([
    ["007", "7"],
    ["1234567890123456", "1234567890123450"],
    ["1234567890123456", "1234567890123460"],
    ["1234", "1234.00"],
    ["1234567", '"1,234,567"'],
    ["+4912345", "4912345"],
    ["2026-11-30", "30/11/2026"],
    ["11-3", "03-Nov"],
  ])("leaves %s undecided when the file has %s", async (key, cell) => {
    const { result, ...keys } = await compare([key], `key\n${cell}\n`);
    expect(keys).toEqual({ found: [], failed: [], missing: [], undecided: [key] });
    expect(result.undecided[0]?.note).toMatch(/^row 2 has .*spreadsheet/);
  });

  it("does not resolve 7 by a row that may have been 007", async () => {
    expect(await compare(["007", "7"], "key\n7\n")).toMatchObject({ found: [], undecided: ["007", "7"] });
  });

  it("trusts a file that has kept leading zeros", async () => {
    expect(await compare(["007", "7"], "key\n7\n008\n")).toMatchObject({ found: ["7"], missing: ["007"] });
  });

  it("tells long neighbouring numbers apart", async () => {
    const keys = ["1234567890123456", "1234567890123457"];
    expect(await compare(keys, `key\n${keys[1]}\n`)).toMatchObject({ found: [keys[1]], missing: [keys[0]] });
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

const pairs = (...all: string[]) => all.map((pair) => pair.split("=") as [string, string]);
const STATUS = { where: pairs("status=paid"), failedWhere: pairs("status=failed") };

describe("the meaning of a row", () => {
  const stripe = "id,Status,key\nch_1,Paid,a\nch_2,Partially Refunded,b\nch_3,Failed,c\nch_4,Paid,z\n";

  it("is undecided until the operator names its value, and the report counts each value", async () => {
    const { result, ...keys } = await compare(["a", "b", "c", "d"], stripe, { ...STATUS, retryMissing: DAY });
    expect(keys).toEqual({ found: ["a"], undecided: ["b"], failed: ["c"], missing: ["d"] });
    expect(result.undecided[0]?.note).toBe('row 3 has Status "Partially Refunded"');
    expect(result.statuses).toEqual([
      {
        column: "Status",
        hasMore: false,
        values: [
          { value: "Paid", records: 1, rows: 2, meaning: "happened" },
          { value: "Partially Refunded", records: 1, rows: 1, meaning: "undecided" },
          { value: "Failed", records: 1, rows: 1, meaning: "failed" },
        ],
      },
    ]);
  });

  it.each<[string, string, Partial<ReconcileOptions>?]>([
    ["Record Type", "Refused"],
    ["État", "Refusé"],
    ["Status", "Abgelehnt"],
    ["Status", "Incomplete"],
    ["Status", ""],
    ["Status", "2"],
    ["Wynik", "Odrzucona"],
    ["Antwort", "51"],
    ["response_code", "2001"],
    ["結果", "失敗"],
    ["paid", "false"],
    ["refunded", "true"],
    ["Reason", "3ds_check_failed_402"],
    ["État", "Refusé", { where: pairs("currency=eur") }],
    ["Wynik", "Odrzucona", { where: pairs("currency=eur") }],
  ])("is no success with the column %s and the value %j", async (column, value, options = {}) => {
    const { result, undecided } = await compare(["a"], `key,currency,${column}\na,EUR,${value}\n`, options);
    expect(undecided).toEqual(["a"]);
    expect(result.undecided[0]?.note).toBe(`row 2 has ${column} "${value}", and no condition covers that column`);
    expect(result.statuses.at(-1)).toMatchObject({ column, values: [{ value, records: 1, meaning: "undecided" }] });
    expect((await compare(["a"], `key,${column}\na,${value}\n`, { allSucceeded: true })).found).toEqual(["a"]);
  });

  it.each([
    "key\na\n",
    "id,created,amount,currency,key\nch_1,2026-11-30 14:02:11,19.99,usd,a\n",
    "Nummer;Datum;Betrag;Währung;key\n8XY12345678901234;30.11.2026;1.019,99 €;EUR;a\n",
    'charge_id,date,cents,email,key,status,refund_id\n17,"Nov 30, 2026 2:02 PM",500,a@shop.example,a,succeeded,\n',
    "key,paid,type,at\na,TRUE,sale,2026-11-30T14:02:11.000+01:00\n",
  ])("is a success without conditions in %j", async (file) => {
    expect((await compare(["a"], file)).found).toEqual(["a"]);
  });

  it("ignores a remark under no name only beside a status column", async () => {
    expect((await compare(["a-1"], "key,Status,\na-1,Paid,called\n")).found).toEqual(["a-1"]);
    expect((await compare(["a-1"], "key,id,\na-1,ch_1,declined\n")).undecided).toEqual(["a-1"]);
  });

  it("is no success if a column that has words for success is empty in it", async () => {
    expect(await compare(["a", "b"], "key,Wynik\na,\nb,ok\n")).toMatchObject({ found: ["b"], undecided: ["a"] });
  });

  it("notices a status column whose name is not UTF-8", async () => {
    const file = Buffer.from("key;Type;État\na;Paiement;Refusé\n", "latin1");
    expect((await compare(["a"], file, { where: pairs("Type=Paiement") })).undecided).toEqual(["a"]);
  });

  const paypal = [
    "key,Type,Status",
    ...["paid,Payment,Completed", "denied,Payment,Denied", "pending,Payment,Pending"],
    ...["void,Void of Authorization,Completed", "refund,Payment Refund,Denied", ""],
  ].join("\n");
  it.each<[string[], string[], string[], string[]]>([
    [["Status=Completed"], ["Status=Denied"], ["paid"], ["denied"]],
    [["Type=Payment"], [], ["paid"], []],
    [["Type=Payment", "Status=Completed"], ["Status=Denied"], ["paid"], ["denied"]],
    [
      ["Type=Payment", "Status=Completed"],
      ["Status=Denied", "Type=Void of Authorization"],
      ["paid"],
      ["denied", "void"],
    ],
    [
      ["Type=Payment", "Type=Payment Refund", "Status=Completed"],
      ["Type=Payment", "Status=Denied"],
      ["paid"],
      ["denied"],
    ],
    [["Status=Completed"], ["Type=Payment", "Status=Denied"], [], ["denied"]],
  ])("takes both type and status into account with %j and failures %j", async (where, failures, found, failed) => {
    const options = { where: pairs(...where), failedWhere: pairs(...failures) };
    const keys = ["paid", "denied", "pending", "void", "refund"];
    expect(await compare(keys, paypal, options)).toMatchObject({ found, failed, missing: [] });
  });

  it("releases a record only if every try that started has failed", async () => {
    const rows = [
      "a,Received",
      "a,Refused",
      "b,Received",
      "c,Received",
      "c,Refused",
      "c,Received",
      "d,Refused",
      "d,Held",
    ];
    const options = { failedWhere: pairs("Type=Refused"), startedWhere: pairs("Type=Received") };
    const compared = await compare(["a", "b", "c", "d"], `key,Type\n${rows.join("\n")}\n`, options);
    expect(compared).toMatchObject({ failed: ["a"], undecided: ["b", "c", "d"] });
  });

  it("needs a condition on a second status column that may contradict the first", async () => {
    const rows = ["a,paid,Declined", "b,paid,OK", "c,paid,", "d,failed,Paid", "e,failed,Declined", "f,failed,"];
    const [keys, file] = [[..."abcdef"], `key,status,Result\n${rows.join("\n")}\n`];
    expect(await compare(keys, file, STATUS)).toMatchObject({
      found: ["b", "c"],
      failed: ["f"],
      undecided: [..."ade"],
    });
    const named = { ...STATUS, failedWhere: pairs("status=failed", "Result=Declined") };
    expect((await compare(keys, file, named)).failed).toContain("e");
    const address = await compare(["a", "b"], "key,status,State\na,paid,Ohio\nb,failed,Utah\n", STATUS);
    expect(address).toMatchObject({ found: ["a"], failed: ["b"] });
  });

  it("warns of a row that happened without a key before a failed record is released", async () => {
    const { result } = await compare(["a"], "key,status\na,failed\n#N/A,paid\n", STATUS);
    expect(result.warnings).toEqual([expect.stringMatching(/have no key: 1, the first is row 3/)]);
  });

  it.each<Partial<ReconcileOptions>>([{}, { allSucceeded: true }, { where: pairs("Type=Payment") }])(
    "is undecided with a plain word for success that the operator leaves undecided, and %j",
    async (options) => {
      const file = "key,Type,Status\na,Payment,Paid\nb,Payment,Completed\n";
      const { result, ...keys } = await compare(["a", "b"], file, { ...options, undecidedWhere: pairs("status=PAID") });
      expect(keys).toMatchObject({ found: ["b"], undecided: ["a"] });
      expect(result.undecided[0]?.note).toContain('Status "Paid"');
      expect(result.statuses.at(-1)?.values).toMatchObject([{ meaning: "undecided" }, { meaning: "happened" }]);
    },
  );

  it("rejects a value with two meanings", async () => {
    const options = { where: pairs("Status=Paid"), failedWhere: pairs("status=PAID") };
    await expect(compare(["a"], stripe, options)).rejects.toThrow("Status=paid has two meanings");
  });
});

describe("a key that a provider or a shop may have changed", () => {
  const [scope, uuid] = ["ab".repeat(16), "6F9619FF-8B86-D011-B42D-00C04FC964FF"];
  const released = { ...STATUS, retryMissing: DAY };

  it("is found by the bare UUID of a guard's record, unless two clients have used it", async () => {
    const file = `key\n${uuid}\n`;
    expect((await compare([`${scope}.1:${uuid}`], file)).found).toHaveLength(1);
    expect((await compare([`${scope}:${uuid}`, `${"cd".repeat(16)}:${uuid}`], file)).undecided).toHaveLength(2);
  });

  it.each([
    [`${scope}:order-17`, "order-17", /another client may have used it/],
    [`${scope}:${uuid}`, uuid.toLowerCase(), /other letter case/],
    [uuid, uuid.toLowerCase(), /--ignore-case/],
    [uuid, uuid.replaceAll("-", ""), /changed form/],
    [uuid, `WC${uuid}`, /changed form/],
    [uuid, uuid.slice(0, 12), /part of/],
    [uuid, `${uuid.slice(0, 25)}…`, /part of/],
    [uuid, uuid.slice(-15), /part of/],
    [`${uuid.slice(0, 30)}558562`, `${uuid.slice(0, 30)}5`, /part of/],
    [uuid, `shop/${uuid.slice(0, 30)}`, /part of/],
    ["1001", "#1001", /changed form/],
    ["1001", "INV1001", /changed form/],
    ["1001", "000001001", /changed form/],
    ["shop:1001:charge", "1001", /part of/],
    ["bestellung-münchen-7", "BESTELLUNG MUNCHEN 7", /changed form/],
    ["invoice-2026-000123", "invoice-2026-0001", /part of/],
  ])("leaves %s undecided when the file has %s, even beside a failed row", async (key, cell, note) => {
    for (const rest of ["", `${key.slice(0, cell.length) === cell ? "x" : key},failed\n`]) {
      const { result, undecided } = await compare([key, "x"], `key,status\nx,paid\n${cell},paid\n${rest}`, released);
      expect(undecided).toEqual([key]);
      expect(result.undecided[0]?.note).toMatch(note);
    }
  });

  it("is found in other letter case with ignoreCase", async () => {
    expect((await compare([uuid], `key\n${uuid.toLowerCase()}\n`, { ignoreCase: true })).found).toEqual([uuid]);
  });

  it("does not resolve a record by a row that may be about its twin", async () => {
    expect((await compare(["aB", "ab"], "key\nab\n")).undecided).toEqual(["aB", "ab"]);
    expect(await compare(["aB", "ab"], "key,status\nab,paid\naB,failed\n", STATUS)).toMatchObject({
      found: ["ab"],
      failed: ["aB"],
    });
  });

  it("does not take neighbouring counters for each other", async () => {
    const keys = ["order-1", "order-170", "subscription-renewal-1000", "subscription-renewal-20001"];
    const file = "key\norder-17\nsubscription-renewal-10001\nsubscription-renewal-2000\n";
    expect((await compare(keys, file)).missing).toEqual(keys);
  });

  it.each([false, true])(
    "does not release a failed record that happened under another column, ignoreCase %s",
    async (ignoreCase) => {
      const file = "key,note,status\nO-1,,failed\n, O-1,paid\nO-2,,failed\n,O-2,failed\n";
      const compared = await compare(["O-1", "O-2"], file, { ...STATUS, ignoreCase });
      expect(compared).toMatchObject({ undecided: ["O-1"], failed: ["O-2"] });
    },
  );

  it("leaves a record undecided whose key is in another column", async () => {
    const { result } = await compare(["o-1", "o-2", "19"], "key,description,amount\no-1,,19.00\n,o-2,19.00\n", {
      retryMissing: DAY,
      trustKeyColumn: true,
    });
    expect(result.undecided).toMatchObject([{ note: 'row 3 has this key in another column, "description"' }]);
    expect(result).toMatchObject({ missing: [{ retry: true }] });
  });
});

describe("a key outside the key column", () => {
  const options = { ...STATUS, retryMissing: DAY, trustKeyColumn: true };
  const uuid = "6f9619ff-8b86-d011-b42d-00c04fc964ff";
  const decide = (key: string, column: string, rows: string) =>
    compare(["first", key], `status,${column},key\npaid,,first\n${rows}\n`, options);

  it.each([
    ["ord-1002", "note", "failed,Order ord-1002,ord-1002\npaid,Order ord-1002,"],
    ["ord-1002", "note", "failed,Order ord-1002,\npaid,Order ord-1002,"],
    ["ord-1002", "note", "paid,Payout ord-1002,NOTPROVIDED"],
    ["ord-1002", "note", "failed,Order ord-1002,"],
    ["1002", "note", "failed,Order 1002,"],
    ["ord-1002", "note", "paid,Reford-1002x,"],
    ["2026-11-30", "created", "paid,2026-11-30 14:30:00,"],
    ["ord-1002", "note", "pending,Order ord-1002,"],
    ["ord-1002", "note", "paid,also ORD1002,first"],
    ["ord-1002", "note", "paid,1002,"],
    ["ord-1002", "note", "paid,订单ord-1002已付,"],
    ["ord-1002", "note", "paid,Tea\\nord-1002,"],
    ["ord-1002", "note", `paid,${"tea ".repeat(5000)}ord-1002,`],
    ["ord-1002", "note", `paid,,${"tea ".repeat(5000)}ord-1002`],
    ["bö-2", "note", "paid,Order b\ufffd-2,"],
    [uuid, "note", `paid,${uuid.slice(0, 22)},`],
    ["104234", "note", "paid,104234,WC-77120"],
    ["104234", "note", "paid,104234.00,WC-77120"],
    ["104234", "Tax ID", "paid,104234,"],
    ["104234", "Amount", "paid,104234,"],
    ["19", "Betrag", "paid,19,\npaid,5.50,"],
    ["19", "Amount", "paid,-19,"],
    ["19", "Amount", "paid,$19,"],
    ["19", "Amount", "failed,19,19\npaid,19,"],
    ["4711", "Amount", 'paid,"1.00,4711",'],
    ["4711", "Amount", 'paid,"4711,12.50",'],
    ["4711", "Amount", 'paid,"4711,12,7",'],
    ["4711", "Amount", 'paid,"1,4711",'],
    ["4711", "Amount", "paid,4711 9.50,"],
    ["19", "note", "paid,19.99,\npaid,Tea,\npaid,19,"],
  ])("prevents the release of %s, case %#", async (key, column, rows) => {
    expect((await decide(key, column, rows)).undecided).toEqual([key]);
  });

  it.each([
    ["ord-1002", "note", "failed,Order ord-1002,ord-1002"],
    ["ord-1002", "note", "paid,Order ord-10021,"],
    ["19", "Amount", "failed,19,19"],
    ["19", "Betrag", 'paid,"19,50",\npaid,"1.019,19",\npaid,"19,019.19",'],
    ["4711", "id", "paid,6f9619ff-8b86-4711-b42d-00c04fc964ff,"],
    ["30", "created", 'paid,2026-11-30T14:30:30+05:30,\npaid,"Nov 30, 2026",\npaid,11/30/26,'],
    ["19", "note", "paid,$19.00,\npaid,19.99 EUR,"],
    ["30", "note", "paid,2026-11-30 14:30:00 CET,\npaid,30.11.2026,"],
    ["19", "Amount", "paid,１９,\npaid,1.9E+01,"],
    ["2", "id", "paid,ch_2,"],
    ["shop:1001:charge", "kind", "paid,charge,"],
  ])("is not seen for %s in the column %s of %j", async (key, column, rows) => {
    expect((await decide(key, column, rows)).undecided).toEqual([]);
  });

  it("is not seen in a part that several keys share", async () => {
    const keys = ["shop-4711-a", "shop-4711-b"];
    expect((await compare(keys, "status,shop,key\npaid,4711,other\n", options)).missing).toEqual(keys);
  });

  it("is seen in a cell that the record's own failed try had before", async () => {
    const file = "status,note,key\nnew,Order o-1,o-1\nfailed,Order o-1,o-1\npaid,Order o-1,\n";
    const { undecided } = await compare(["o-1"], file, { ...options, startedWhere: pairs("status=new") });
    expect(undecided).toEqual(["o-1"]);
  });
});

it("never filters out a text that contains a key or is a part of one", async () => {
  const word = fc.stringMatching(/^[a-z0-9я]{1,40}$/);
  const property = fc.property(fc.array(word, { minLength: 1 }), fc.string(), fc.nat(), (keys, around, at) => {
    const filter = new KeyFilter();
    for (const key of keys) filter.add(key, 16);
    const key = keys[at % keys.length] ?? "";
    filter.read(around + [...key.slice(0, 16)].join("-").replaceAll("a", "A") + around);
    expect(filter.mayContainKey()).toBe(true);
    filter.read(key.slice(at % key.length));
    expect(filter.mayBePartOfKey()).toBe(true);
  });
  await fc.assert(property, { seed: 68, numRuns: 50 });
});

describe("a key inside a text", () => {
  const options = { ...STATUS, keyInText: true, retryMissing: DAY, trustKeyColumn: true };
  const decide = (keys: readonly string[], text: string, more: Partial<ReconcileOptions> = {}) =>
    compare(keys, `status,key\npaid,"${text.replaceAll('"', '""')}"\n`, { ...options, ...more });

  it.each([
    ["ord-1", "Order ord-1"],
    ["ord-1", '{"order":"ord-1"}'],
    ["ord-1", "/EREF/ord-1/REMI/Tea"],
    ["ord-1", "Order:ord-1. Again: ord-1"],
    ["ord-1", "订单ord-1已付"],
    ["#1001", "Order #1001"],
    ["1001", "Order 1001 of 30.11.2026, 2 boxes"],
    ["ord-1", `Order ${effectIdOf(unknown("ord-1").address)} (ord-1)`],
  ])("matches %s in %s", async (key, text) => {
    expect((await decide([key], text)).found).toEqual([key]);
    expect((await decide([key], text, { keyInText: false })).undecided).toEqual([key]);
  });

  it.each([
    ["ord-1", "Order ord-1-b"],
    ["ord-1", "Order refund_ord-1"],
    ["ord-1", "Order ORD-1"],
    ["shop:1", "For shop:1:refund"],
    ["ord-1", "For ord-1:refund"],
    ["ord-1", "For ord-1/2"],
    ["ord-1", "For ord-1#2"],
    ["ord-a", "For ord-a.2"],
    ["17", "Order 17:refund"],
    ["7", "Order 7/b"],
    ["a", "a.b"],
    ["#1001", "Order #1001/a"],
    ["订单", "订单:退款"],
    ["19", "Paid 19.99"],
    ["2", "Order 1001, 2 boxes"],
    ["1001", "Customer 1001, order 1002"],
    ["ord-1002", "Order 1002"],
  ])("neither resolves nor releases %s by %s", async (key, text) => {
    expect((await decide([key], text)).undecided).toEqual([key]);
  });

  it("decides neither of two records in one text, and does not release one in a changed form", async () => {
    expect((await decide(["ord-1", "ord-2"], "ord-1, ord-2")).undecided).toEqual(["ord-1", "ord-2"]);
    expect(await decide(["ord-1", "ord-2"], "ord-1, ORD2")).toMatchObject({ found: ["ord-1"], undecided: ["ord-2"] });
  });

  it("reports a double charge under different texts, and none for empty JSON fields", async () => {
    const file = "status,key\npaid,Order ord-1\npaid,Again ORD-1\npaid,[]\npaid,[]\n";
    const { result } = await compare(["ord-1"], file, { ...options, ignoreCase: true });
    expect(result.repeated).toMatchObject([{ key: "ord-1", count: 2 }]);
  });
});

describe("a column that is known only by its values", () => {
  it.each([
    ["Event Type", "Payment", "Refund", "Status"],
    ["Action", "capture", "void", "Status"],
    ["Art", "Zahlung", "Erstattung", "Status"],
    ["Type", "Payment", "Refund", "Status"],
    ["Wynik", "OK", "Odrzucona", "Type"],
  ])("is shown as %s, and prevents applying until a condition names it", async (column, plain, other, known) => {
    const file = `${column},${known},Shop,key\n${plain},x,Payment,a\n${other},x,Payment,b\n`;
    const { result } = await compare(["a"], file, { where: pairs(`${known}=x`) });
    expect(result.statuses.map((one) => one.column)).toEqual([column, known]);
    expect(whyNotApplicable(result)).toContain(`values of "${column}",`);
    const named = await compare(["a", "b"], file, { where: pairs(`${known}=x`, `${column}=${other}`) });
    expect(named).toMatchObject({ found: ["b"], undecided: ["a"], result: { unnamedStatuses: [] } });
  });
});

describe("a type column", () => {
  const where = pairs("Status=Complete");
  const exportOf = (column: string, ...types: readonly string[]) =>
    `${column},Status,key\n${types.map((type, n) => `${type},Complete,ord-${n}\n`).join("")}`;

  it.each<[string, string, Parameters<typeof compare>[2]]>([
    ["has only payments", exportOf("Type", "Payment"), {}],
    ["has only payments and a longer name", exportOf("Event Type", "Payment"), {}],
    ["has no condition, with allSucceeded", exportOf("Action", "Payment", "Refund"), { allSucceeded: true }],
    ["has unknown words, with allSucceeded", exportOf("Type", "Debit", "Credit"), { allSucceeded: true }],
    ["is named only for failures", exportOf("Action", "Payment", "Void"), { failedWhere: pairs("Action=Void") }],
  ])("prevents applying a success if it %s", async (_, file, options) => {
    const { result } = await compare(["ord-0"], file, { where, ...options });
    expect(whyNotApplicable(result)).toBeDefined();
    expect(result.statuses).toEqual(expect.arrayContaining([...result.unnamedStatuses]));
  });

  it.each([
    ["Card Type", "Visa", "Amex"],
    ["Description", "Payment", "Payment"],
  ])("is not assumed in %s", async (column, ...values) => {
    const { found, result } = await compare(["ord-0"], exportOf(column, ...values), { where });
    expect([found, whyNotApplicable(result)]).toEqual([["ord-0"], undefined]);
  });
});

describe("many records with similar keys", () => {
  const numbers = Array.from({ length: 40 }, (_, n) => 1000 + n);
  const options = { ...STATUS, retryMissing: DAY, trustKeyColumn: true };
  const streams = numbers.map((n) => unknown("renewal", `s-${n}`));

  it("are all undecided by a key that they share, and each is counted once for each value", async () => {
    const { result } = await compare(streams, `key,status\n${"renewal,failed\nrenewal,paid\n".repeat(3)}`, options);
    expect(result.undecided.map(({ note }) => note)).toEqual(Array(40).fill("the key in row 2 matches 40 records"));
    expect(result.statuses[0]?.values).toMatchObject(Array(2).fill({ records: 40, rows: 3 }));
  });

  it("are not released by their failed rows if a later row has their key in another column", async () => {
    const rows = streams.slice(0, 1).map(({ address }) => `${effectIdOf(address)},pending,renewal\n`);
    const own = streams.slice(1).map(({ address }) => `${effectIdOf(address)},failed,renewal\n`);
    const { result } = await compare(streams, `key,status,note\n${own.join("")}${rows.join("")}`, options);
    expect([result.failed.length, result.undecided.length]).toEqual([0, 40]);
  });

  it("are held by a key cell that is a part of each, but not by a description that is", async () => {
    const keys = numbers.map((n) => `subscription-renewal-${n}`);
    const notes = numbers.map((n) => `x${n}y,paid,Order 77${n} subscription-renewal\n`).join("");
    expect((await compare(keys, `key,status,note\n${notes}`, options)).missing).toEqual(keys);
    const cut = `key,status,note\n${notes}subscription-renewal,paid,\n`;
    expect((await compare(keys, cut, options)).undecided).toEqual(keys);
  });

  it("are visited once for each purpose, and a row's own records later", () => {
    const visits = new FirstVisits<number>();
    const own = numbers.slice(1);
    const calls = [own, own, [], []].map((except) => visits.of(numbers, "a", except));
    expect([...calls, visits.of(numbers, "b")]).toEqual([[1000], [], own, [], numbers]);
  });
});

describe("the period of an export", () => {
  const file = "key,status\na,paid\nb,failed\n";
  const during = (key: string, createdAt: string, activeUntil: string, startedAt = createdAt) => ({
    ...unknown(key),
    ...{ createdAt: `2026-${createdAt}Z`, startedAt: `2026-${startedAt}Z`, activeUntil: `2026-${activeUntil}Z` },
  });

  it("releases only records that lie inside it by the margin", async () => {
    const records = [
      during("inside", "11-30T00:05", "11-30T23:55"),
      during("early", "11-30T00:04", "11-30T01:00"),
      during("late", "11-30T23:00", "11-30T23:56"),
    ];
    const missingOf = async (options: object) => (await compare(["a", ...records], file, options)).result.missing;
    expect(await missingOf({ retryMissing: DAY })).toMatchObject([
      { retry: true },
      { retry: false, note: "needs an export that covers 2026-11-29T23:59:00Z..2026-11-30T01:05:00Z" },
      { retry: false },
    ]);
    expect(await missingOf({ retryMissing: DAY, margin: 0 })).toMatchObject(Array(3).fill({ retry: true }));
    expect(await missingOf({})).toMatchObject(Array(3).fill({ retry: false }));
  });

  it("does not release a record by a failure that may be older than its last attempt", async () => {
    const again = during("b", "11-30T14:00", "12-02T10:01", "12-02T10:00");
    expect((await compare([again], file, STATUS)).undecided).toEqual(["b"]);
    expect((await compare([again], file, { ...STATUS, retryMissing: DAY })).undecided).toEqual(["b"]);
    const longer = { from: DAY.from, to: Date.parse("2026-12-03T00:00Z") };
    expect((await compare([again], file, { ...STATUS, retryMissing: longer })).failed).toEqual(["b"]);
  });

  it("does not release a record whose only attempt began after the file was saved", async () => {
    const savedAt = (time: string) =>
      reconcile([unknown("b")], [{ ...fileOf(file), savedAt: Date.parse(time) }], { keyColumn: "key", ...STATUS });
    expect((await savedAt("2026-11-30T13:54Z")).undecided[0]?.note).toMatch(/ran after the file was saved/);
    expect((await savedAt("2026-11-30T13:56Z")).failed).toHaveLength(1);
  });

  it("releases a record from before a gap window only if it includes the end of that window", async () => {
    const lostUntil = Date.parse("2026-12-02T00:00Z");
    const decide = (options: object) => compare(["b", "z"], file, { ...STATUS, lostUntil, ...options });
    const note = expect.stringMatching(/covers 2026-11-30T13:55:00Z\.\.2026-12-02T00:05:00Z, because .* gap window$/);
    expect((await decide({})).result).toMatchObject({ failed: [], undecided: [{ note }] });
    expect((await decide({ retryMissing: DAY })).result).toMatchObject({
      undecided: [{ note }],
      missing: [{ retry: false, note }],
    });
    const longer = { from: DAY.from, to: Date.parse("2026-12-02T00:05Z") };
    expect(await decide({ retryMissing: longer })).toMatchObject({
      failed: ["b"],
      result: { missing: [{ retry: true }] },
    });
    expect((await decide({ lostUntil: DAY.from })).failed).toEqual(["b"]);
  });

  it("is rejected if no row shows that the key column is right", async () => {
    await expect(compare(["z"], file, { retryMissing: DAY })).rejects.toThrow(/no row names .* --trust-key-column$/);
    const { result } = await compare(["z"], file, { retryMissing: DAY, trustKeyColumn: true });
    expect(result.missing).toMatchObject([{ retry: true }]);
  });

  it.each(["", "#N/A", "#WERT!", "####", "null"])("is rejected if a row that happened has the key %j", async (cell) => {
    const options = { ...STATUS, retryMissing: DAY };
    await expect(compare(["a", "z"], `${file}${cell},paid\n`, options)).rejects.toThrow(
      /^row 4 happened, but "key" has no key/,
    );
    expect((await compare(["a", "z"], `${file}${cell},failed\n`, options)).missing).toEqual(["z"]);
  });

  it("is rejected if the file was saved before its end, or is cut off", async () => {
    const saved = { ...fileOf(file), savedAt: Date.parse("2026-11-30T18:00Z") };
    const early = reconcile([unknown("a")], [saved], { keyColumn: "key", retryMissing: DAY });
    await expect(early).rejects.toThrow("saved at 2026-11-30T18:00:00Z");
    const cut = compare(["a"], "id,key,status\n1,a,paid\n2,othe", { retryMissing: DAY });
    await expect(cut).rejects.toThrow("ends in the middle of row 3");
  });

  it.each([
    ["2026-11-30T00:00Z..2026-12-01 01:00:00+0100", DAY],
    ["2026-11-30 00:00 UTC .. 2026-11-30T16:00-08:00", DAY],
    ["2026-11-30..2026-12-01", expect.stringMatching(/time zone/)],
    ["2026-11-30T00:00..2026-12-01T00:00", expect.stringMatching(/time zone/)],
    ["2026-02-30T00:00Z..2026-12-01T00:00Z", expect.stringMatching(/two times/)],
    ["2026-12-01T00:00Z..2026-11-30T00:00Z", expect.stringMatching(/start before/)],
    ["2026-11-30T00:00Z..2026-12-03T00:00Z", expect.stringMatching(/future/)],
  ])("reads %s", (text, period) => {
    expect(parsePeriod(text, Date.parse("2026-12-02T00:00Z"))).toEqual(period);
  });

  it.each([
    [DAY, "2026-11-30T00:00:00Z..2026-12-01T00:00:00Z"],
    [{ from: DAY.from + 250, to: DAY.to + 1 }, "2026-11-30T00:00:00.250Z..2026-12-01T00:00:00.001Z"],
  ])("is printed exactly, so a printed command decides the same records", (period, text) => {
    expect(periodText(period)).toBe(text);
    expect(parsePeriod(text, period.to)).toEqual(period);
  });
});

describe("several files", () => {
  it("are one export, in which a row of two files counts once", async () => {
    const files = ["id,key,status\n1,a,failed\n2,b,paid\n3,c,paid\n", "id;key;status\n2;b;paid\n4;a;paid\n5;c;paid\n"];
    const { result, found } = await compare(["a", "b"], files, STATUS);
    expect(found).toEqual(["a", "b"]);
    expect(result.found[0]).toMatchObject({ file: "part-2.csv", row: 3 });
    expect(result.repeated).toEqual([
      { key: "c", count: 2, firstFile: "part-1.csv", firstRow: 4, lastFile: "part-2.csv", lastRow: 4 },
    ]);
    expect(result.files.map(({ sha256 }) => sha256)).toEqual(files.map((file) => hash("sha256", file)));
  });

  it("are rejected together, with the name of the one that cannot be used", async () => {
    await expect(compare(["a"], ["key\na\n", "id\n1\n"])).rejects.toThrow(/^part-2.csv: there is no column "key"/);
  });

  it("get a warning if a further one may be missing", async () => {
    const rows = Array.from({ length: 2000 }, (_, n) => `o-${n}\n`);
    expect((await compare(["o-1"], `key\n${rows.join("")}`)).result.warnings).toEqual([
      expect.stringMatching(/exactly 2000 rows/),
    ]);
  });
});
