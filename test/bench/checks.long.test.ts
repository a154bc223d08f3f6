import { describe, expect, it } from "vitest";
import type { StoreSizeResult } from "../../bench/scale/sizes.ts";
import { checksOf } from "../../bench/scale/suite.ts";
import { spread } from "../../bench/statistics.ts";
import { choosePins, coresOf, describePins } from "../../bench/support/pin.ts";

describe("the budgets of stores of several sizes", () => {
  const size = (store: string, records: number, replay: number): StoreSizeResult => ({
    store,
    records,
    replayMs: { p50: 1, p99: 1 },
    beginMs: { p50: 1, p99: 1 },
    replayRatio: spread([replay]),
    beginRatio: spread([1]),
    served: { p50: 1, p99: 1, ratio: spread([replay / 2]) },
    reopenMs: 1,
    restartMs: 1,
    bytesPerRecord: records,
    bytesOfRecord: 1,
  });

  it("are held by the store that does worse, at the largest size", () => {
    const sizes = [size("embedded", 10, 9), size("embedded", 300, 1.4), size("redis", 10, 9), size("redis", 300, 1.1)];
    const OTHERS = { embedded: 1, compact: 1, "embedded-compact": 1, powertools: 1 };
    const week = [100, 900].map((resultBytes) => ({ resultBytes, redis: resultBytes / 3, ...OTHERS }));
    const [p11, p12] = checksOf(sizes, week);
    expect(p11).toMatchObject({ id: "P11", measured: { median: 300 } });
    expect(p12).toMatchObject({ id: "P12", measured: { median: 1.4 } });
  });

  it("compare nothing where there is one size", () => {
    expect(checksOf([size("redis", 10, 1)], [])[1]?.measured.median).toBeNaN();
  });
});

describe("cores", () => {
  it.each([
    [[], undefined],
    [[3], undefined],
    [[0, 1], { server: [0], redis: [0, 1], caller: [1] }],
    [[0, 1, 2, 5], { server: [0], redis: [1], caller: [2, 5] }],
  ])("of %j are shared out so that servers have one for themselves", (cores, pins) => {
    expect(choosePins(cores)).toEqual(pins);
  });

  it("are read as Linux writes them", () => {
    expect(coresOf("0,2-4")).toEqual([0, 2, 3, 4]);
  });

  it("are told in words", () => {
    expect(describePins(choosePins([0, 1]))).toBe("servers on 0, Redis on 0 or 1, callers on 1");
    expect(describePins(undefined)).toBe("nothing is pinned to a core");
  });
});
