import { execFileSync } from "node:child_process";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { shellWord } from "../../src/base/shell-word.ts";
import { onOneLine } from "../../src/base/text.ts";
import { parseTime } from "../../src/cli/commands/inbox/time.ts";
import { openProgressLine } from "../../src/cli/progress.ts";

describe("the time options --from and --to", () => {
  const now = Date.UTC(2026, 2, 10);

  it.each([
    ["2h", now - 7_200_000],
    ["2026-03-01T14:00Z", Date.UTC(2026, 2, 1, 14)],
    ["2026-03-01 14:00:05.250+01:00", Date.UTC(2026, 2, 1, 13, 0, 5, 250)],
    ["2026-03-01 14:00 UTC", Date.UTC(2026, 2, 1, 14)],
    ["2024-02-29", new Date(2024, 1, 29).getTime()],
    ["2026-03-01T14:00", new Date(2026, 2, 1, 14).getTime()],
  ])("accept %s", (text, time) => {
    expect(parseTime(text, now)).toBe(time);
  });

  it.each(["", "2026", "5", "2026-02-29", "2026-13-01", "2026-03-01T25:00", "03/01/2026", "1970-01-01T00:00Z", "-2h"])(
    "reject %j",
    (text) => {
      expect(() => parseTime(text, now)).toThrow("such as 2026-03-01");
    },
  );
});

describe("a quoted shell argument", () => {
  it("is safe to print, and bash passes the original string to the program", async () => {
    const unit = fc.constantFrom(..."a1 '\"\\$`#!*~;&|(){}\n\t\u001b\u0085\u202e\u200dé🎉");
    const texts = await fc.sample(fc.string({ unit, maxLength: 12 }), { numRuns: 300, seed: 1 });
    const line = texts.map(shellWord).join(" ");
    expect(onOneLine(line)).toBe(line);
    expect(execFileSync("bash", ["-c", `printf '%s\\0' ${line}`], { encoding: "utf8" }).split("\0")).toEqual([
      ...texts,
      "",
    ]);
  });

  it("is undefined for a string with NUL, which no argument can contain", () => {
    expect(shellWord("a\0b")).toBeUndefined();
  });
});

describe("the progress line", () => {
  function written(isTTY: boolean): string[] {
    const output: string[] = [];
    let now = 0;
    const line = openProgressLine({ isTTY, write: (text) => output.push(text) }, () => now);
    for (now of [999, 1000, 1100, 1200, 6000]) line.show(() => `at ${now}`);
    line.clear();
    return output;
  }

  it("is rewritten on a terminal after the first second, and removed at the end", () => {
    const texts = ["onceward: at 1000", "onceward: at 1200", "onceward: at 6000", ""];
    expect(written(true)).toEqual(texts.map((text) => `\r\u001b[K${text}`));
  });

  it("is printed as a new line every five seconds if the output is not a terminal", () => {
    expect(written(false)).toEqual(["onceward: at 1000 ...\n", "onceward: at 6000 ...\n"]);
  });
});
