import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { compare, comparisonTable, nameOf, type Side } from "../../bench/against/compare.ts";
import { compareBuilds } from "../../bench/against/suite.ts";
import { readOptions } from "../../bench/options.ts";
import type { Measurement } from "../../bench/side-by-side/run.ts";
import { buildVariants } from "../../bench/side-by-side/variants.ts";
import { checkBuilt } from "../../bench/support/bundle.ts";
import { Workspace } from "../../bench/support/workspace.ts";
import { ROOT } from "../../scripts/support/run.ts";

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
  const variants = buildVariants(["embedded"]);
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
  async function runBriefly() {
    const options = readOptions(["--against", ROOT, "--burst", "50", "--warm-up", "1", "--no-pin"]);
    if (options === undefined) throw new Error("no options");
    const size = { ...options.size, sets: 2, rounds: 2, starts: 1, redisRoom: 1 / 1024 };
    const sources = join(ROOT, "src/main.ts"); // dist/ belongs to the tests of the package
    const programs = { this: sources, other: sources, copy: sources };
    const notes: string[] = [];
    const progress = { show: () => undefined, note: (text: string) => void notes.push(text), clear: () => undefined };
    await using workspace = new Workspace(undefined);
    const signal = new AbortController().signal;
    return {
      ...(await compareBuilds(programs, "other", { ...options, size }, { workspace, progress, signal })),
      notes,
    };
  }

  it("measures both stores, in batches and singly, and says how far it is", { timeout: 240_000 }, async () => {
    const { results, tables, notes } = await runBriefly();
    const variants = results.variants.filter((one) => "variant" in one) as ReturnType<typeof compare>;
    expect(variants.map(({ variant, of }) => `${variant}, ${of}`)).toEqual([
      "embedded, sidecar",
      "embedded-batch, sidecar",
      "redis, sidecar",
      "redis, Redis",
      "redis-batch, sidecar",
      "redis-batch, Redis",
    ]);
    for (const { builds, copies } of variants) expect(builds.median * copies.median).toBeGreaterThan(0);
    expect(tables[0]).toContain("| redis-batch ");
    for (const figure of ["start to ready, ms", "idle memory, MB"]) {
      for (const store of ["embedded", "redis"])
        expect(tables[2]).toMatch(new RegExp(`${figure} +\\| ${store} +\\| +\\d+ \\| +\\d+ \\| +\\d\\.\\d\\d `));
    }
    expect(notes).toEqual([expect.stringContaining("set 1 of 2"), expect.stringContaining("set 2 of 2")]);
  });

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
