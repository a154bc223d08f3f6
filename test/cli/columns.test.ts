import { describe, expect, it } from "vitest";
import { cutToWidth, widthOf } from "../../src/cli/columns.ts";
import { table } from "../../src/cli/output.ts";

const FAMILY = "👩‍👩‍👧";

describe("the display width", () => {
  it.each([
    ["order-17", 8],
    ["", 0],
    ["für", 3],
    ["fu\u0308r", 3],
    ["東京", 4],
    ["ｱｲ", 2],
    ["Ａ", 2],
    ["👍", 2],
    [FAMILY, 2],
    ["🇩🇪", 2],
    ["❤️", 2],
    ["\u001b[36mIN_PROGRESS\u001b[39m", 11],
  ])("of %s is %i", (text, width) => {
    expect(widthOf(text)).toBe(width);
  });
});

describe("truncating a string", () => {
  it.each([
    ["short enough", 12, "short enough"],
    ["a little too long", 8, "a little…"],
    [`paid ${FAMILY} twice`, 6, "paid …"],
    [`paid ${FAMILY} twice`, 7, `paid ${FAMILY}…`],
    ["fu\u0308r alle", 3, "fu\u0308r…"],
    ["東京都庁", 5, "東京…"],
    ["東京", 4, "東京"],
  ])("%s to %i columns gives %s", (text, columns, cut) => {
    expect(cutToWidth(text, columns)).toBe(cut);
  });
});

describe("a table", () => {
  it("aligns its columns by display width", () => {
    const rows = [
      ["東京", "1", "a"],
      ["order-17", "", ""],
      [FAMILY, "12345", "b"],
    ];
    expect(table(["KEY", "TOKEN", "OWNER"], rows).split("\n")).toEqual([
      "KEY       TOKEN  OWNER",
      "東京      1      a",
      "order-17",
      `${FAMILY}        12345  b`,
    ]);
  });
});

/** The CPU time of `work` in ms, which does not depend on other programs' load. */
function cpuMs(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

describe("a table of 20 000 rows", () => {
  /** It normally takes 0.1 to 0.2 s. A quadratic algorithm would take minutes. */
  it("is formatted without quadratic CPU time", () => {
    const rows = Array.from({ length: 20_000 }, (_, n) => [`order-${n}`, "charge", "IN_PROGRESS", "für alle"]);
    expect(cpuMs(() => table(["KEY", "OPERATION", "STATE", "OWNER"], rows))).toBeLessThan(5000);
  });
});
