import { describe, expect, it } from "vitest";
import { packBody, unpackBody } from "../../src/store/format/body.ts";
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

describe("findings of the fuzzer", () => {
  it("rejects a compressed body's corrupt size before allocating it", () => {
    const stored = Buffer.from(packBody(Buffer.alloc(4000), 2));
    expect(() => unpackBody(stored, 1_615_600_898)).toThrow("a body of 1615600898 bytes");
  });
});
