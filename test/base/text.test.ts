import * as fc from "fast-check";
import { expect, it } from "vitest";
import { onOneLine, truncateUtf8 } from "../../src/base/text.ts";
import "../support/seeded.ts";

/** Includes halves of surrogate pairs. */
const anyText = fc.string({ unit: fc.constantFrom("a", "é", "订", "🎉", "\ud83c", "\udf89") });

it("a text is cut to its longest beginning of whole characters that fits", async () => {
  await fc.assert(
    fc.property(anyText, fc.nat(60), (text, max) => {
      const kept = truncateUtf8(text, max);
      const whole = text.toWellFormed();
      expect(whole.startsWith(kept)).toBe(true);
      expect(Buffer.byteLength(kept)).toBeLessThanOrEqual(max);
      const [next = ""] = whole.slice(kept.length);
      const character = String.fromCodePoint(whole.codePointAt(kept.length) ?? 0);
      if (next !== "") expect(Buffer.byteLength(kept + character)).toBeGreaterThan(max);
    }),
  );
});

it("a text that is cut has no half of a character, and one that fits has a replacement for it", () => {
  expect(truncateUtf8("card declined 🎉", 15)).toBe("card declined ");
  expect(truncateUtf8("card declined 🎉".slice(0, 15), 64)).toBe("card declined \ufffd");
});

it("a text on one line shows every character that a terminal obeys or that nobody sees", () => {
  const hidden = [
    ...[0x00, 0x07, 0x0d, 0x1b, 0x7f, 0x9b, 0xa0, 0xad, 0x34f, 0x61c, 0x115f, 0x1160, 0x180e, 0x200b, 0x200c, 0x200d],
    ...[0x200e, 0x200f, 0x2028, 0x202a, 0x202e, 0x202f, 0x2060, 0x2064, 0x2066, 0x2069, 0x3164, 0xfe0f, 0xfeff],
    ...[0xffa0, 0xe0001, 0xe0041, 0xe007f],
  ];
  for (const code of hidden) {
    expect(onOneLine(`order${String.fromCodePoint(code)}-24`)).toBe(`order\\u{${code.toString(16)}}-24`);
  }
  expect(onOneLine("a\nb")).toBe("a\\nb");
});

it("a text on one line has everything else as it is, emoji too", () => {
  for (const text of ["order 24", "für 5 €", "注文 24", "نص", "👨‍👩‍👧 ❤️ 👍🏽 👩🏽‍🔬 ✅", "e\u0301"])
    expect(onOneLine(text)).toBe(text);
});
