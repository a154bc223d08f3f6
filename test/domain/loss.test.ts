import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { epochUs, fencingToken } from "../../src/base/units.ts";
import { isLost, LOSSES_MAX, type Loss, withLoss } from "../../src/domain/loss.ts";
import "../support/seeded.ts";

const loss = (from: number, to: number, what = "gone"): Loss => ({ from: epochUs(from), to: epochUs(to), what });
const all = (...losses: readonly Loss[]) => losses.reduce(withLoss, []);

describe("the losses of a store", () => {
  it("are one where they meet, of which is said what was said last", () => {
    expect(all(loss(0, 5, "a flush"), loss(0, 5, "seen by another"))).toEqual([loss(0, 5, "seen by another")]);
    expect(all(loss(4, 9, "later"), loss(1, 4, "earlier"))).toEqual([loss(1, 9, "later")]);
    expect(all(loss(0, 9, "all"), loss(3, 5, "a part"))).toEqual([loss(0, 9, "all")]);
  });

  it("stand apart where they do not, in the order of time", () => {
    expect(all(loss(7, 9), loss(0, 3), loss(4, 5))).toEqual([loss(0, 3), loss(4, 5), loss(7, 9)]);
  });

  it("do not reach back to before the store's data, since nobody noticed anything there", () => {
    const beginning = loss(0, 5, "");
    expect(all(beginning, loss(4, 9))).toEqual([beginning, loss(4, 9)]);
    expect(all(loss(4, 9), beginning, loss(0, 7, ""))).toEqual([loss(0, 7, ""), loss(4, 9)]);
  });

  it("are never more than a few, and together hold all that was lost", async () => {
    const window = fc.tuple(fc.nat(999), fc.nat(9)).map(([from, length]) => loss(from, from + length));
    const property = fc.property(fc.array(window, { maxLength: 100 }), (given) => {
      const known = all(...given);
      expect(known.length).toBeLessThanOrEqual(LOSSES_MAX);
      for (const [n, { from }] of known.entries()) expect(from).toBeGreaterThan(known[n - 1]?.to ?? -1);
      for (const { from, to } of given) {
        for (let token = from; token <= to; token++) expect(isLost(known, fencingToken(BigInt(token)))).toBe(true);
      }
    });
    await fc.assert(property);
  });

  it("stretch over what lies between them only where there are too many", () => {
    const many = Array.from({ length: LOSSES_MAX + 1 }, (_, n) => loss(10 * n, 10 * n + 1));
    expect(isLost(all(...many.slice(1)), fencingToken(15n))).toBe(false);
    expect(all(...many)).toEqual([loss(0, 11), ...many.slice(2)]);
  });
});
