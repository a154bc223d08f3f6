import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { FirstVisits } from "../../src/reconcile/first-visits.ts";
import { KeyFilter } from "../../src/reconcile/key-filter.ts";
import type { ReconcileOptions } from "../../src/reconcile/reconcile.ts";
import { compare, DAY, pairs, STATUS, unknown } from "./compare.ts";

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
