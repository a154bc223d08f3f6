import { hash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { parsePeriod, periodText } from "../../src/reconcile/period.ts";
import { reconcile } from "../../src/reconcile/reconcile.ts";
import { compare, DAY, fileOf, STATUS, unknown } from "./compare.ts";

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
