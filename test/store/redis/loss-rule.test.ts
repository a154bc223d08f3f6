/** The cases of the loss rule, which `npm run mutate` runs. late-writes.ci.test.ts has real servers. */
import { describe, expect, it } from "vitest";
import { epochMs, epochUs } from "../../../src/base/units.ts";
import type { Loss } from "../../../src/domain/loss.ts";
import { decideCoverage, decideMissingWrites, type OwnWrites } from "../../../src/store/redis/shards/loss-rule.ts";

// Write numbers and stored windows are in µs. The results, `lastGapEnd` and `now` are in ms.

/** This sidecar wrote at 10, 20 and 30 ms, and the shard has only the first write. */
const LOST: OwnWrites = { own: 10_000, next: 20_000, lastWrite: 30_000 };
const INTACT: OwnWrites = { own: 30_000, next: 30_000, lastWrite: 30_000 };

describe("missing writes", () => {
  const missing = (before: number, latest = before, writes = LOST) => decideMissingWrites(writes, { before, latest });

  it("are not reported if the shard has the last acknowledged write", () => {
    expect(missing(30_000, 30_000, INTACT)).toEqual({ kind: "intact" });
  });

  it("are not reported if the shard has a later write, whose response has not arrived", () => {
    expect(missing(30_001, 30_001, { ...INTACT, own: 30_001, next: 30_001 })).toEqual({ kind: "intact" });
  });

  it("are not reported by a sidecar that has not written", () => {
    expect(missing(0, 0, { own: 0, next: 0, lastWrite: 0 })).toEqual({ kind: "intact" });
  });

  it("start at the sidecar's last surviving write if no other sidecar wrote later", () => {
    expect(missing(10_000)).toEqual({ kind: "since_own_write", since: 10 });
  });

  it("start no earlier than that write, even if it was made after the server's start", () => {
    expect(missing(5000, 10_000)).toEqual({ kind: "since_own_write", since: 10 });
  });

  it("start at an unknown time if no write has survived", () => {
    expect(missing(0, 0, { ...LOST, own: 0 })).toEqual({ kind: "since_own_write", since: 0 });
  });

  it("start at a later surviving write of another sidecar, rounded down", () => {
    expect(missing(10_001)).toEqual({ kind: "since_other_write", since: 10 });
    expect(missing(19_999)).toEqual({ kind: "since_other_write", since: 19 });
  });

  it("start at the last write before the server's start, whatever was written since", () => {
    expect(missing(15_000, 18_000)).toEqual({ kind: "since_other_write", since: 15 });
  });

  it("start at the latest write if the server started without any", () => {
    expect(missing(0, 18_000)).toEqual({ kind: "since_other_write", since: 18 });
  });

  it("start no later than the first lost write, although another sidecar's later write is there", () => {
    for (const other of [20_000, 25_000, 30_000]) {
      expect(missing(other)).toEqual({ kind: "since_first_lost", since: 20 });
    }
  });

  it("start at the last surviving write if the sidecar no longer knows its first lost one", () => {
    expect(missing(15_000, 15_000, { ...LOST, next: 10_000 })).toEqual({ kind: "since_first_lost", since: 10 });
  });

  it("are not narrowed by a write after the last acknowledged one", () => {
    expect(missing(30_001)).toEqual({ kind: "since_own_write", since: 10 });
    expect(missing(0, 30_001)).toEqual({ kind: "since_own_write", since: 10 });
  });
});

describe("the stored gap windows", () => {
  const gap = (from: number, to: number, what = "lost"): Loss => ({ from: epochUs(from), to: epochUs(to), what });
  const beginning = (to: number) => gap(0, to, "");
  const coverage = (losses: Loss[], writes = LOST, { lastGapEnd = 0, now = 40 } = {}) =>
    decideCoverage(writes, { losses, lastGapEnd, now: epochMs(now) });
  const toRecord = (kind: string, from: number, isNew: boolean) => ({ kind, unrecorded: { from, isNew } });
  const WINDOW_LOST = toRecord("window_lost", 0, true);

  it("count as lost if there are none, even if no write is missing", () => {
    expect(coverage([])).toEqual(WINDOW_LOST);
    expect(coverage([], INTACT)).toEqual(WINDOW_LOST);
  });

  it("count as lost if the list has only the time before the shard's data", () => {
    expect(coverage([beginning(35_000)])).toEqual(WINDOW_LOST);
  });

  it("count as lost if they end before a window that the sidecar has seen", () => {
    expect(coverage([gap(5000, 34_999)], INTACT, { lastGapEnd: 35 })).toEqual(WINDOW_LOST);
  });

  it("need no addition if the last one is the one that the sidecar has seen, and no write is missing", () => {
    expect(coverage([gap(1000, 2000), gap(5000, 35_000)], INTACT, { lastGapEnd: 35 })).toEqual({ kind: "intact" });
  });

  it("need no addition if the shard has a write whose response has not arrived", () => {
    expect(coverage([gap(1000, 2000)], { ...INTACT, own: 30_001, next: 30_001 })).toEqual({ kind: "intact" });
  });

  it("cover lost writes that are exactly at a window's start and end", () => {
    expect(coverage([gap(20_000, 30_000)])).toEqual({ kind: "covered" });
  });

  it("cover lost writes that are in an earlier window", () => {
    expect(coverage([gap(15_000, 32_000), gap(35_000, 38_000)])).toEqual({ kind: "covered" });
  });

  it("do not cover lost writes with the time before the shard's data", () => {
    expect(coverage([beginning(32_000), gap(35_000, 38_000)])).toEqual(toRecord("before_window", 20, false));
  });

  it("do not cover lost writes with two windows, because a write may lie between them", () => {
    expect(coverage([gap(15_000, 22_000), gap(28_000, 35_000)])).toEqual(toRecord("before_window", 20, false));
  });

  it("are extended to an earlier lost write, which needs no new confirmation", () => {
    expect(coverage([gap(20_001, 30_000)])).toEqual(toRecord("before_window", 20, false));
  });

  it("are extended to a later lost write, which is a new loss", () => {
    expect(coverage([gap(15_999, 29_999)])).toEqual(toRecord("after_window", 15, true));
  });

  it("are extended in both directions if the lost writes surround the last one", () => {
    expect(coverage([gap(1000, 2000), gap(24_000, 26_000)])).toEqual(toRecord("after_window", 20, true));
  });

  it("are extended without a new confirmation if the write's number is over 5 s ahead of the clock", () => {
    const at = (lastWrite: number) => coverage([gap(15_000, 35_000)], { ...LOST, lastWrite }, { now: 40 });
    expect(at(5_040_999)).toEqual(toRecord("after_window", 15, true));
    expect(at(5_041_000)).toEqual(toRecord("ahead_of_clock", 15, false));
  });

  it("of a restored store, which has no write numbers, are not extended to the writes before them", () => {
    const restored = { own: 0, next: 10_000, lastWrite: 30_000 };
    expect(coverage([gap(25_000, 35_000)], restored)).toEqual({ kind: "covered" });
    expect(coverage([gap(25_000, 28_000)], restored)).toEqual(toRecord("after_window", 25, true));
  });
});
