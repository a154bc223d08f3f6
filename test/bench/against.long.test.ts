import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { compare } from "../../bench/against/compare.ts";
import { compareBuilds } from "../../bench/against/suite.ts";
import { readOptions } from "../../bench/options.ts";
import { Workspace } from "../../bench/support/workspace.ts";
import { ROOT } from "../../scripts/support/run.ts";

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
});
