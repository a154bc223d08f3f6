import * as fc from "fast-check";
import { expect, it } from "vitest";
import { KeySearch } from "../../src/reconcile/key-search.ts";
import { listOf } from "./compare.ts";

it("finds each key at the offsets at which a text has it, also after a longer text", async () => {
  const textOf = (minLength: number, maxLength: number) =>
    fc.string({ unit: fc.constantFrom("a", "b", "\0", "ü", "😀"), minLength, maxLength });
  await fc.assert(
    fc.property(fc.uniqueArray(textOf(1, 4)), fc.array(textOf(0, 40), { maxLength: 4 }), (keys, texts) => {
      const search = new KeySearch(keys);
      for (const text of texts) {
        const isAtEvenOffset = (key: string) =>
          listOf(text.length, (n) => 2 * n).some((at) => text.startsWith(key, at));
        expect(search.find(text, (_, from) => from % 2 === 0)).toEqual(new Set(keys.filter(isAtEvenOffset)));
      }
    }),
  );
});

it("does not take a text with the hash of a key for the key", () => {
  // The Thue-Morse sequence and its inverse have the same value in every polynomial hash of 32 bits.
  const bits = listOf(256, (n) => n.toString(2).replaceAll("0", "").length % 2);
  const [key, twin] = [bits.map((bit) => "ab"[bit]).join(""), bits.map((bit) => "ba"[bit]).join("")];
  expect(new KeySearch([`x${key}`]).find(`x${twin}`, () => true)).toEqual(new Set());
  expect([...new KeySearch([`x${key}`, `x${twin}`]).find(`x${twin} x${key}`, () => true)]).toEqual([
    `x${twin}`,
    `x${key}`,
  ]);
});
