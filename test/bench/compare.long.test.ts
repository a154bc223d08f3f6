import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { compare, comparisonTable, nameOf, type Side } from "../../bench/against/compare.ts";
import type { Measurement } from "../../bench/side-by-side/run.ts";
import { variantsNamed } from "../../bench/side-by-side/variants.ts";
import { checkBuilt } from "../../bench/support/bundle.ts";

const CALLS = 1000;

/** One set of processes: what an item costs each side, µs. Each round is twice as slow as the one before. */
function measuredSet(variant: string, us: Readonly<Record<Side, number>>): Measurement[] {
  return Object.entries(us).flatMap(([side, cost]) =>
    [1, 2, 3].map((round) => ({
      variant: nameOf(side as Side, variant), // the keys of a record of sides
      round,
      burst: { calls: CALLS, seconds: 1, latencies: {} },
      serverUs: cost * CALLS * 2 ** round,
      redisUs: Number.NaN,
      clientUs: Number.NaN,
    })),
  );
}

describe("two builds", () => {
  const variants = variantsNamed(["embedded"]);
  const compared = (these: readonly number[], copies: readonly number[]) => {
    const sets = these.map((own, set) => measuredSet("embedded", { this: own, other: 10, copy: copies[set] ?? 10 }));
    return compare(variants, sets);
  };
  const COPIES = [9.5, 10, 10.5, 10, 20]; // in the last set something else had the machine

  it("are compared by the median of the sets, beside how far one lies from itself", () => {
    const [{ builds, copies } = {}, ...others] = compared([12, 12.5, 13.5, 30, 16], COPIES);
    expect(builds?.median).toBeCloseTo(1.25);
    expect(builds?.confidence).toEqual([expect.closeTo(1.13), expect.closeTo(3)]);
    expect(copies).toMatchObject({
      median: expect.closeTo(1),
      confidence: [expect.closeTo(0.95), expect.closeTo(2)],
    });
    expect(others).toEqual([]); // what there is no Redis beneath has no row for one
  });

  it("are no further apart for one copy of the other that has bad luck", () => {
    expect(compared([10, 10, 10, 10, 10], [14.4, 14.4, 14.4, 14.4, 14.4])[0]?.builds.median).toBeCloseTo(1 / 1.2);
  });

  it.each([
    ["slower", [10.7, 10.7, 10.7, 10.7, 10.7]],
    ["faster", [9, 9.1, 9, 9.2, 10]],
    ["same", [10.4, 10.4, 10.4, 10.4, 10.4]],
    ["same", [10, 10, 20, 10, 20]],
  ])("are told to be %s only where they differ by more than copies do", (result, these) => {
    expect(compared(these, COPIES)[0]?.result).toBe(result);
    expect(comparisonTable(compared(these, COPIES))).toContain(result);
  });
});

describe("a run against another checkout", () => {
  it("says what a folder needs first", () => {
    const folder = mkdtempSync(join(tmpdir(), "onceward-against-"));
    try {
      expect(() => checkBuilt(folder)).toThrow(`${folder} is no checkout of onceward`);
      writeFileSync(join(folder, "package.json"), "{}");
      mkdirSync(join(folder, "dist"));
      expect(() => checkBuilt(folder)).toThrow(`${folder} is not built: run npm ci && npm run build there`);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
