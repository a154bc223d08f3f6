import { execFileSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { compare, DAY } from "./compare.ts";

const OPTIONS = { where: [["status", "paid"]], failedWhere: [["status", "failed"]], retryMissing: DAY } as const;
const KEYS = ["first", "ord-1002", "ord-7"];

/** Colors the matches, and keeps every line. */
function grep(pattern: string, input: string): string {
  const env = { PATH: process.env.PATH };
  return execFileSync("grep", ["--color=always", "-E", `${pattern}|$`], { input, env, encoding: "utf8" });
}

function fileOf(pattern: string, row: string, separator = ","): string {
  return grep(pattern, `id,key,status,note,more\nch_1,first,paid,,\n${row},\n`.replaceAll(",", separator));
}

it.each(["ord-1002", "00", "2;ord", "paid", "status"])(
  "rejects an export whose semicolons split the color of %s",
  async (pattern) => {
    await expect(compare(KEYS, fileOf(pattern, "ch_2,ord-1002,paid,", ";"), OPTIONS)).rejects.toThrow(
      /row \d has terminal escape codes: .* --color=never/,
    );
  },
);

describe("an export with commas that went through grep --color=always", () => {
  it.each([
    ["ord-1002", "ch_2,ord-1002,paid,"],
    ["00", "ch_2,ord-1002,paid,"],
    ["2[,;]paid", "ch_2,ord-1002,paid,"],
    ["ord", 'ch_2,"ord-1002",paid,'],
    ["ord", "ch_2,ord-1002,failed,"],
    ["failed", "ch_2,ord-1002,failed,"],
    ["00", "ch_2,other,paid,Order ord-1002"],
    ["00", "ch_2,other,failed,ord-1002"],
  ])("leaves the record undecided if %s is colored in %s", async (pattern, row) => {
    const expected = { found: ["first"], undecided: ["ord-1002"], missing: ["ord-7"] };
    expect(await compare(KEYS, fileOf(pattern, row), OPTIONS)).toMatchObject(expected);
  });

  it("names the cause and the fix", async () => {
    const { result } = await compare(KEYS, fileOf("ord", "ch_2,ord-1002,paid,"), OPTIONS);
    expect(result).toMatchObject({ undecided: [{ note: expect.stringContaining("--color=never") }], keyHints: [] });
  });

  it("does not take the text before a color for a whole key", async () => {
    const file = fileOf("00", "ch_2,Order ord-1002,paid,");
    const compared = await compare(["ord-1", "ord-1002"], file, { ...OPTIONS, keyInText: true });
    expect(compared).toMatchObject({ found: ["ord-1002"], missing: ["ord-1"] });
  });

  it("stores a result without its color, and finds a colored column name", async () => {
    const file = fileOf("ch_|status", "ch_2,ord-1002,paid,");
    const { result } = await compare(KEYS, file, { ...OPTIONS, resultColumn: "id" });
    expect(result.found).toMatchObject([{ result: "ch_1" }, { result: "ch_2" }]);
  });

  it("does not take a color for the key of a row that has none", async () => {
    await expect(compare(KEYS, fileOf("_2[,;]", "ch_2,,paid,"), OPTIONS)).rejects.toThrow("has no key there");
  });
});

it.each([
  ["ripgrep", "ord-1\x1b[0m\x1b[1m\x1b[31m00\x1b[0m2"],
  ["tput", "\x1b[1mord\x1b(B\x1b[m-1002"],
  ["24-bit color", "\x1b[38;2;255;0;0mord-1002\x1b[39m"],
])("leaves a key with the escape sequences of %s undecided", async (_, cell) => {
  const { undecided } = await compare(KEYS, `key,status\nfirst,paid\n${cell},paid\n`, OPTIONS);
  expect(undecided).toEqual(["ord-1002"]);
});

it.each([
  ["a cursor control between words", "Order\x1b[2Cord-1002"],
  ["a cursor control", "\x1b[?25l\x1b[2Jord-1002"],
  ["a link", "\x1b]8;;https://shop.example/a\x1b\\ord-1002\x1b]8;;\x1b\\"],
  ["a lone escape character", "\x1b1002"],
])("rejects a file with %s", async (_, cell) => {
  const compared = compare(KEYS, `key,status\nfirst,paid\n${cell},paid\n`, OPTIONS);
  await expect(compared).rejects.toThrow("row 3 has terminal escape codes: save the file without them");
});

it.each([",", ";", "\t", "|"])("never counts a key as missing wherever a color is, with %j", async (separator) => {
  const row = ["x", "ord-1002", "paid\n"].join(separator);
  const rest = "id,key,status\nx,first,paid\n".replaceAll(",", separator);
  for (let at = 0; at < row.length; at++) {
    const colored = `${row.slice(0, at)}\x1b[01;31m\x1b[K${row.slice(at)}`;
    const above = await compare(KEYS, colored + rest, OPTIONS);
    expect(above.missing, colored).toEqual(["ord-7"]);
    const below = compare(KEYS, rest + colored, OPTIONS);
    if (separator === ";") await expect(below, colored).rejects.toThrow("--color=never");
    else expect((await below).missing, colored).toEqual(["ord-7"]);
  }
});

it("finds a record whose own key has an escape sequence", async () => {
  const key = "\x1b[1mord-1002";
  expect((await compare([key], `key,status\n${key},paid\n`, OPTIONS)).found).toEqual([key]);
});
