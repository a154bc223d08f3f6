import { describe, expect, it } from "vitest";
import { fuzz } from "./fuzz.ts";
import { checkGrowth, fuzzGrowth, type GrowthTargetName } from "./growth.ts";
import { GROWTH_TARGETS } from "./growth-targets.ts";
import { TARGETS } from "./targets.ts";

const briefly = { seed: 39, next: (_input: Buffer, count: number) => count < 3000 };

describe("a short run of the fuzzer", () => {
  it.each(Object.entries(TARGETS))("finds nothing in %s, and reaches many outcomes", async (_name, target) => {
    expect(await fuzz(target, briefly)).toBeGreaterThan(15);
  });

  it("finds a parser that allocates by an unchecked length", async () => {
    const kept: Buffer[] = [];
    const run = (input: Buffer) => String(kept.push(Buffer.allocUnsafeSlow((input[0] ?? 0) === 255 ? 2 ** 27 : 0)) > 0);
    await expect(fuzz({ seeds: () => [Buffer.alloc(4)], run }, briefly)).rejects.toThrow(/allocated/);
  });
});

describe("pathological shapes at rising sizes", { timeout: 900_000 }, () => {
  it.each(Object.keys(GROWTH_TARGETS) as GrowthTargetName[])("cost %s linear time and a small heap", async (name) => {
    await expect(fuzzGrowth(name, { seed: 39, shapes: 60 })).resolves.toBeUndefined();
  });

  it("show a parser that searches the rest of its input for each byte", async () => {
    const run = (input: Buffer) => input.map((_, offset) => input.indexOf(1, offset));
    await expect(checkGrowth({ bytes: 2 ** 22, run }, Buffer.alloc)).rejects.toThrow(/bytes take/);
  });
});
