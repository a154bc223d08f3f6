/** Keys that a bank cuts, and what proves the key column. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { type ReconcileOptions, reconcile } from "../../src/reconcile/reconcile.ts";
import type { ReadCall } from "../../src/reconcile/verify-records.ts";
import "../support/seeded.ts";
import { compare, DAY, fileOf, listOf, unknown } from "./compare.ts";
import { journalOf, type Life } from "./journal.ts";

const OPTIONS = { keyColumn: "key", where: [["status", "paid"]], retryMissing: DAY } as const;
const TRUSTING = { ...OPTIONS, trustKeyColumn: true };
const paid = (...cells: readonly string[]) => `key,status\n${cells.map((cell) => `${cell},paid\n`).join("")}`;
const sent = (key: string, part?: string) => downstreamKeyOf(unknown(key).address, part);

describe("the start of a key", () => {
  it.each([18, 35])("matches with %i characters of the downstream key", async (length) => {
    const reference = sent("a", "bank").slice(0, length);
    const options = { ...OPTIONS, part: "bank" };
    expect(await compare(["a", "b"], paid(reference), options)).toMatchObject({ found: ["a"], missing: ["b"] });
    const text = paid(`SEPA ${reference.toUpperCase()} May`);
    expect((await compare(["a"], text, { ...options, keyInText: true, ignoreCase: true })).found).toEqual(["a"]);
  });

  it("is never missing, at whatever length a bank cuts its column", async () => {
    const keys = fc.constantFrom(
      "payout-2027-01-seller-17",
      "20270113004711",
      "seller-17",
      "abcdefghijkl",
      "a1b2c3d4e5",
    );
    const cuts = fc.record({
      isDownstream: fc.boolean(),
      length: fc.integer({ min: 4, max: 40 }),
      isUpper: fc.boolean(),
    });
    const property = fc.property(keys, cuts, async (key, { isDownstream, length, isUpper }) => {
      const cells = [key, "zz-other-payment"].map((one) => (isDownstream ? sent(one) : one).slice(0, length));
      const file = paid(...cells.map((cell) => (isUpper ? cell.toUpperCase() : cell)));
      expect((await compare([key, "unpaid"], file, TRUSTING)).missing, file).toEqual(["unpaid"]);
    });
    await fc.assert(property, { numRuns: 100 });
  });

  const LETTERS = listOf(10_000, String).find((key) => /^[a-f]{8}/.test(sent(key))) ?? "";
  it.each([
    ["beside longer cells", "k", paid(sent("k").slice(0, 8), sent("x")), {}],
    ["of the key itself", "payout-2027-17", paid("payout-2", "a-much-longer-reference"), {}],
    ["in a text", "k", paid(`Ref ${sent("k").slice(0, 8)} May`), { keyInText: true }],
    ["without a digit, in a text", LETTERS, paid(`Ref ${sent(LETTERS).slice(0, 8)} May`), { keyInText: true }],
    ["in another column", "k", `key,status,note\nx,paid,${sent("k").slice(0, 8)}\n`, {}],
  ])("holds its record with 8 characters %s", async (_where, key, file, options) => {
    expect((await compare([key], file, { ...TRUSTING, ...options })).undecided).toEqual([key]);
  });

  it("is never missing inside a text, whatever surrounds it", async () => {
    const uuid = "0b9a7c52-6f1e-4d3a-9c47-5e2f8a1d6b30";
    const around = fc.constantFrom("ACME LTD % BGC", "EREF+%KREF+NONREF", "/EREF/%/REMI/x", "SVWZ+%", "Payout-% May");
    const cases = fc.record({
      around,
      length: fc.integer({ min: 8, max: 35 }),
      isOwn: fc.boolean(),
      isKey: fc.boolean(),
    });
    const property = fc.property(cases, fc.boolean(), async ({ around, length, isOwn, isKey }, keyInText) => {
      const text = around.replace("%", (isOwn ? uuid : sent(uuid)).slice(0, length));
      const file = `key,status,note\n${isKey ? `${text},paid,x` : `x,paid,${text.toUpperCase()}`}\n`;
      expect((await compare([uuid, "unpaid"], file, { ...TRUSTING, keyInText })).missing, file).toEqual(["unpaid"]);
    });
    await fc.assert(property, { numRuns: 200 });
    const joined = paid(`20270110${sent("k").slice(0, 18)}EREF`);
    expect((await compare(["k"], joined, TRUSTING)).undecided).toEqual(["k"]);
  });

  it("does not count in a whole UUID that shares it, or in the record's own failed row", async () => {
    const [held, other] = ["0194f2a1-7c00-7a10-8b11-000000000001", "0194f2a1-7c00-7b22-9c33-ffffffffffff"];
    expect((await compare([held], paid(other), TRUSTING)).missing).toEqual([held]);
    const failed = `key,status,note\n${sent("k").slice(0, 18)},failed,Ref ${sent("k").slice(0, 18)}\n`;
    const options = { ...TRUSTING, failedWhere: [["status", "failed"]] } as const;
    expect((await compare(["k"], failed, options)).undecided).toEqual([]);
  });

  it("is another key if it only lacks digits of a counter, and the column has longer cells", async () => {
    expect((await compare(["seller-17"], paid("seller-1", "seller-18"), TRUSTING)).missing).toEqual(["seller-17"]);
  });
});

describe("a key that a bank wraps or encodes", () => {
  const KEYS = ["2026-11/seller-28", "Müller-110", "4711", "918273645", "A17", "a&b-1001"];
  const withNotes = (...cells: readonly string[]) =>
    `key,status,Text 1,Text 2\nx,paid,${cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join()}\n`;
  const missingIn = async (key: string, file: string) => (await compare([key, "unpaid-5"], file, TRUSTING)).missing;
  const coded = (key: string, code: (unit: number) => string) =>
    key.replace(/[^a-z]/gi, (char) => code(char.charCodeAt(0)));

  it.each<[string, (key: string) => string]>([
    ["a subfield of MT940", (key) => `166?00UEBERWEISUNG?20${key}?21Payout`],
    ["two subfields", (key) => `?20Payout ${key.slice(0, -1)}?21${key.slice(-1)} May`],
    ["a URL", (key) => `https://shop.example/p?ref=${encodeURIComponent(key)}&x=1`],
    ["a URL with a space", (key) => `Payout%20${encodeURIComponent(key)}`],
    ["JSON", (key) => `{"ref": "${coded(key, (unit) => `\\u${unit.toString(16).padStart(4, "0")}`)}"}`],
    ["XML", (key) => `<Ref>${coded(key, (unit) => (unit === 38 ? "&amp;" : `&#${unit};`))}</Ref>`],
    ["one word with its label", (key) => `EREF${key}SVWZ`],
  ])("is never missing in %s, in a row or above the header", async (how, textOf) => {
    // Two numbers with a break between them are not one key.
    for (const key of KEYS.filter((one) => how !== "two subfields" || one.length > 9)) {
      for (const text of [textOf(key), textOf(sent(key).slice(0, 18))]) {
        for (const file of [withNotes(text), `"${text.replaceAll('"', '""')}"\n${withNotes("")}`]) {
          expect(await missingIn(key, file), file).toEqual(["unpaid-5"]);
        }
      }
    }
  });

  it("is never missing, wherever a line or a cell ends within it", async () => {
    const key = "2026-11/seller-28";
    expect(await missingIn(key, withNotes("Ref 2026-1", "1/seller-28"))).toEqual(["unpaid-5"]);
    for (const name of [key, sent(key).slice(0, 18), sent(key).slice(0, 35)]) {
      for (let at = 1; at < name.length; at++) {
        const [left, right] = [`Auszahlung Markt Nord ${name.slice(0, at)}`, `${name.slice(at)} Vielen Dank`];
        for (const cells of [[left, right], [`${left} ${right}`], [`${left}\r\n${right}`]]) {
          expect(await missingIn(key, withNotes(...cells)), String(cells)).toEqual(["unpaid-5"]);
        }
      }
    }
  });

  it("is never missing if a label, an encoding and a break at any offset are combined", async () => {
    const cases = fc.record({
      key: fc.constantFrom("A107", "Müller & Co/128", "2026-11/seller-150"),
      isReference: fc.boolean(),
      label: fc.constantFrom("", "REF", "EREF+"),
      encodings: fc.nat(2),
      lineEnd: fc.constantFrom(" ", "\r\n", "?21", "</Ustrd><Ustrd>", "\\n", undefined),
      at: fc.nat(),
    });
    const property = fc.property(cases, async ({ key, isReference, label, encodings, lineEnd, at }) => {
      const name = listOf(encodings, String).reduce(encodeURIComponent, isReference ? sent(key).slice(0, 35) : key);
      const [left, right] = [
        `Auszahlung Marktplatz ${label}${name.slice(0, at % name.length)}`,
        name.slice(at % name.length),
      ];
      const file =
        lineEnd === undefined ? withNotes(left, `${right} 30.11.`) : withNotes(`${left}${lineEnd}${right} 30.11.`);
      expect(await missingIn(key, file), file).toEqual(["unpaid-5"]);
    });
    await fc.assert(property, { numRuns: 150 });
  });

  it("prevents the retry that another, failed row would allow", async () => {
    const file = "key,status,note\na/1001,failed,ref=a%2F1001\n";
    const options = { ...TRUSTING, failedWhere: [["status", "failed"]] } as const;
    expect((await compare(["a/1001"], file, options)).failed).toEqual(["a/1001"]);
    expect((await compare(["a/1001"], `${file}x,paid,ref=a%2F1001\n`, options)).undecided).toEqual(["a/1001"]);
  });

  it.each([
    ["an amount after another key", "2026-11/payout/seller-17", "key,amount,status\n2026-11/payout/seller-1,7,paid\n"],
    ["a number after a short cell", "seller-17", "key,batch,status\nseller-1,7,paid\n"],
    ["an id with other digits", "A17", paid("tr_9xA17k2")],
  ])("is not made of %s", async (_what, key, file) => {
    const uncut = `${file}${"a-longer-key-".repeat(3)}\n`;
    expect((await compare([key], uncut, TRUSTING)).missing).toEqual([key]);
  });
});

describe("an export in which no row names an unfinished record", () => {
  const run = (call: ReadCall, file: string, options: Partial<ReconcileOptions> = {}) =>
    reconcile([unknown("held")], [fileOf(file)], { ...OPTIONS, ...options }, { call });
  const KEYS = listOf(2500, (n) => `order-${n}`);

  it.each([
    ["the first", "order-0", 1000],
    ["the last", "order-2499", 2500],
  ])("releases if a row names %s success of the period", async (_which, key, listed) => {
    const { call, seen } = journalOf(KEYS);
    const result = await run(call, paid(sent(key, "bank")), { part: "bank" });
    expect([result.missing, result.warnings, seen.outcomes]).toMatchObject([[{ retry: true }], [], listed]);
  });

  it("is rejected without the advice to trust it if it has none of the period's successes", async () => {
    const rejection = run(journalOf(KEYS).call, paid(sent("order-0", "bank")));
    await expect(rejection).rejects.toThrow(
      /^no row names any of the 2500 records .* part is wrong. Check the period too$/,
    );
  });

  it.each<[string, (string | Life)[], string]>([
    ["there is no journal", [], "x"],
    ["its only row is a failure's", [{ key: "x", state: "FAILED" }], "x"],
    ["the successes are at the period's edge", [{ key: "a", created: DAY.to - 5000 }], "x"],
    ["only a short number matches", ["1", "2"], "2"],
  ])("needs --trust-key-column if %s", async (_why, lives, cell) => {
    await expect(run(journalOf(lives).call, paid(cell))).rejects.toThrow(/add --trust-key-column$/);
  });

  it("still needs a key in each row that happened", async () => {
    await expect(run(journalOf(["a"]).call, paid("a", ""))).rejects.toThrow("row 3 happened, but");
  });

  it("fails if the journal cannot be read, which is needed only then", async () => {
    const call = () => Promise.reject(new Error("the store is unavailable"));
    await expect(run(call, paid("a"))).rejects.toThrow("the store is unavailable");
    expect((await run(call, paid("held"))).found).toHaveLength(1);
  });
});
