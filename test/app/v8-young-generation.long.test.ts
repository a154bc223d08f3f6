import { execFileSync } from "node:child_process";
import { describe, expect, it } from "vitest";

const MODULE = new URL("../../src/app/v8-tuning.ts", import.meta.url).href;

/** The young generation's limit: two semi-spaces of 8 MiB. */
const LIMIT_BYTES = 16 * 1024 * 1024;

/** Sizes of the young generation after each part of a separate program that makes much garbage, in bytes. */
function sizesWith(flags: readonly string[], ...parts: readonly string[]): number[] {
  const program = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { setTimeout as pause } from "node:timers/promises";
    import { limitYoungGeneration } from ${JSON.stringify(MODULE)};
    const size = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space").space_size;
    async function work(keptMax = 20_000) {
      const kept = [];
      for (let turn = 0; turn < 40; turn++) {
        for (let n = 0; n < 20_000; n++) kept[(turn * 20_000 + n) % keptMax] = { n, list: [n, turn] };
        await pause(10);
      }
    }
    const sizes = [];
    ${parts.map((part) => `${part}; await work(); sizes.push(size());`).join("\n")}
    console.log(JSON.stringify(sizes));
    process.exit();`;
  // As in the sidecar, pretenuring is off. With it, objects can bypass the young generation, which then stops growing.
  const args = ["--no-allocation-site-pretenuring", "--expose-gc", "--input-type=module", "--eval", program];
  return JSON.parse(execFileSync(process.execPath, [...flags, ...args], { encoding: "utf8" }));
}

const sizesAfter = (...parts: readonly string[]) => sizesWith([], ...parts);

describe("V8's young generation", () => {
  it("grows under load up to the limit that limitYoungGeneration sets", () => {
    const [grown, later] = sizesAfter("limitYoungGeneration()", "");
    for (const size of [grown, later]) {
      expect(size).toBeGreaterThan(LIMIT_BYTES - 1e6);
      expect(size).toBeLessThan(LIMIT_BYTES + 1e6);
    }
  });

  it("grows back to its limit after V8 has shrunk it", () => {
    const shrink = `gc({ type: "major", flavor: "last-resort" });
      sizes.push(size())`;
    const [, shrunk, again, shrunkAgain, onceMore] = sizesAfter("limitYoungGeneration()", shrink, shrink);
    for (const size of [shrunk, shrunkAgain]) expect(size).toBeLessThan(LIMIT_BYTES / 4);
    for (const size of [again, onceMore]) {
      expect(size).toBeGreaterThan(LIMIT_BYTES - 1e6);
      expect(size).toBeLessThan(LIMIT_BYTES + 1e6);
    }
  });

  it.each([
    ["may grow to four times its limit while the sidecar has a backlog of calls", 32, 4],
    ["may grow to only twice its limit during a backlog with the Helm charts' --max-semi-space-size", 16, 2],
  ])("%s", (_, semiMib, factor) => {
    const flags = [`--max-semi-space-size=${semiMib}`];
    const size = sizesWith(flags, "limitYoungGeneration(() => true)", "await work(200_000)").at(-1);
    // The size counts only the pages that have been used.
    expect(size).toBeGreaterThan((factor / 2) * LIMIT_BYTES + 1e6);
    expect(size).toBeLessThan(factor * LIMIT_BYTES + 1e6);
  });

  it("exceeds that limit if limitYoungGeneration is not called", () => {
    const [natural] = sizesAfter("");
    expect(natural).toBeGreaterThan(20e6);
  });
});
