import { describe, expect, it } from "vitest";
import { parseJournalRow } from "../../src/domain/operator/journal.ts";
import { type Mark, Marks, markRow, type Switch } from "../../src/domain/operator/journal-marks.ts";
import { DAY } from "../support/commands.ts";

const namespace = "pay";
const on = (at: number, keepMs = DAY): Switch => ({ kind: "switch", namespace, at, keepMs, from: at + 10 });
const off = (at: number) => on(at, 0);
const hole = (reason: "EXPIRED" | "NOT_WRITTEN", from: number, to: number): Mark => {
  return { kind: "hole", namespace, reason, from, to };
};
const stored = (...marks: Mark[]) => Marks.fromRows(marks.map((mark) => markRow(mark).row).sort());
const holes = (now: number, ...marks: Mark[]) =>
  stored(...marks)
    .holes(namespace, now)
    .map(({ reason, from, to }) => `${reason} ${from}..${to}`);

describe("the holes of a journal", () => {
  it("cover all time in a namespace that has never had one", () => {
    expect(holes(500, { kind: "lost", from: 1, to: 2 }, { ...on(100), namespace: "other" } as Mark)).toEqual([
      "NOT_STARTED 0..Infinity",
    ]);
  });

  it("follow the switches in the order of their times", () => {
    expect(holes(2000, on(90), off(200), off(300), on(1000), on(1100, 2 * DAY), off(1200))).toEqual([
      "NOT_STARTED 0..100",
      "OFF 200..1010",
      "OFF 1200..Infinity",
    ]);
  });

  it("begin with the rows that are due to expire, also after the journal was turned off", () => {
    expect(holes(DAY + 500, on(90), off(200), on(300), off(600))).toEqual(["EXPIRED 0..500", "OFF 600..Infinity"]);
  });

  it("keep the removed rows after the setting is raised, and no others", () => {
    expect(holes(DAY + 500, on(90), hole("EXPIRED", 0, 400), on(DAY, 9 * DAY))).toEqual(["EXPIRED 0..400"]);
  });

  it("include the store's losses, and join those that overlap", () => {
    const marks = [on(90), { kind: "lost", from: 200, to: 300 }, { kind: "lost", from: 250, to: 400 }] as const;
    expect(holes(500, ...marks)).toEqual(["NOT_STARTED 0..100", "LOST 200..400"]);
  });

  it("include a merged store's records, unless it had this journal or they are from before the start", () => {
    const merged = (to: number, ...except: string[]): Mark => ({ kind: "merged", from: 50, to, except });
    expect(holes(500, on(90), merged(300))).toEqual(["NOT_STARTED 0..100", "NOT_WRITTEN 50..300"]);
    expect(holes(500, on(90), merged(300, namespace), merged(80))).toEqual(["NOT_STARTED 0..100"]);
  });

  it("leave out what a merged journal covers, but only before this store's own start", () => {
    const covered: Mark = { kind: "covered", namespace, from: 20, to: 250, keepMs: DAY };
    expect(holes(500, covered)).toEqual(["NOT_STARTED 0..20", "NOT_STARTED 250..Infinity"]);
    expect(holes(500, covered, on(90), off(200))).toEqual(["NOT_STARTED 0..20", "OFF 200..Infinity"]);
  });

  it("are the same without the redundant marks", () => {
    const needed = [on(90), on(300, 3 * DAY), off(400), on(500), hole("NOT_WRITTEN", 150, 190), hole("EXPIRED", 0, 9)];
    const redundant = [on(200, 2 * DAY), hole("NOT_WRITTEN", 150, 170), hole("EXPIRED", 0, 5)];
    const all = stored(...needed, ...redundant);
    expect(new Set(all.redundant(600))).toEqual(new Set(redundant));
    expect(stored(...needed).holes(namespace, 600)).toEqual(all.holes(namespace, 600));
  });

  it("do not depend on a kind of mark that a later version adds", () => {
    expect(Marks.fromRows(['{"kind":"later"}']).all).toEqual([]);
  });
});

it.each(["", "x", '0000000000001id["sz",1,0,"","","k"]', '0000000000001id["sc",1,0]'])("rejects the row %j", (row) => {
  expect(parseJournalRow(namespace, row)).toBeUndefined();
});

describe("the settings that survive the loss of a shard", () => {
  it("are the last switch that is on, and a later one that is off", () => {
    expect(stored(on(100), off(200), on(300, 2 * DAY)).settings()).toEqual([on(300, 2 * DAY)]);
    expect(stored(on(100), off(200), on(300), off(400)).settings()).toEqual([on(300), off(400)]);
  });

  it.each([
    ["an empty store", [], on(100), true],
    ["a store with an older setting", [on(50)], on(100), true],
    ["a store that is off since, and has no retention", [off(200)], on(100), true],
    ["a store that was on before", [on(50)], off(100), true],
    ["a store that has it", [on(100)], on(100), false],
    ["a store with a later setting", [on(200, 2 * DAY)], on(100), false],
    ["a store that is on since", [on(200)], off(100), false],
  ])("are restored only if they are missing: %s", (_, marks, copy, isMissing) => {
    expect(stored(...marks).lacks(copy)).toBe(isMissing);
  });
});
