import * as fc from "fast-check";
import { expect, it } from "vitest";
import { findGaps } from "../../../src/domain/inbox/gaps.ts";

const queued = (sequence: bigint, isDead = false) => ({ sequence, isDead, isSelected: true });

it("reports exactly the numbers after the position that are absent and precede an entry", async () => {
  const sequences = fc.array(fc.integer({ min: 0, max: 30 })).map((numbers) => numbers.sort((a, b) => a - b));
  const property = fc.property(sequences, fc.integer({ min: -1, max: 30 }), (numbers, after) => {
    const entries = numbers.map((number) => queued(BigInt(number), number % 3 === 0));
    const { missing, dead } = findGaps(entries, BigInt(after));
    const later = Array.from({ length: (numbers.at(-1) ?? -1) + 1 }, (_, n) => n).filter((n) => n > after);
    const isMissing = (n: number) => missing.some(({ from, to }) => from <= n && n <= to);
    expect(later.filter(isMissing)).toEqual(later.filter((n) => !numbers.includes(n)));
    expect(missing.filter(({ from, to }) => from <= after || to < from)).toEqual([]);
    expect(dead.map(Number)).toEqual(later.filter((n) => numbers.includes(n) && n % 3 === 0));
  });
  await fc.assert(property, { seed: 1 });
});

it("starts at the first entry if the stream may start anywhere, and keeps 64-bit numbers exact", () => {
  const high = 2n ** 64n - 2n;
  expect(findGaps([queued(7n), queued(high)], undefined).missing).toEqual([{ from: 8n, to: high - 1n }]);
});
