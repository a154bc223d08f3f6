import { describe, expect, it } from "vitest";
import { fuzz } from "./fuzz.ts";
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
