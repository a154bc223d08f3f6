import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { ROOT } from "./followed.ts";

/** A row that names a file, and then a word that is in it. */
const ROW = /^\|.*?\| `([^`]+\.[a-z]+)` \| `([^`]+)` \|/;

const rows = readFileSync(join(ROOT, "docs/architecture.md"), "utf8")
  .split("\n")
  .flatMap((line) => {
    const [, file, word] = ROW.exec(line) ?? [];
    return file === undefined || word === undefined ? [] : [[file, word] as const];
  });

describe("the way through the code that the architecture page shows", () => {
  it.each(rows)("leads to %s, which has %s", (file, word) => {
    expect(existsSync(join(ROOT, file))).toBe(true);
    expect(readFileSync(join(ROOT, file), "utf8")).toContain(word);
  });

  it("names only folders and files that exist for each feature", () => {
    const table =
      /^\| Feature .*\n.*\n((?:\|.*\n)+)/m.exec(readFileSync(join(ROOT, "src/README.md"), "utf8"))?.[1] ?? "";
    const paths = table.split("\n").flatMap((row) => {
      const [, , sources = "", settings = ""] = row.split("|");
      const named = (cell: string, folder: string) => [...cell.matchAll(/`(.+?)`/g)].map(([, path]) => folder + path);
      return [...named(sources, "src/"), ...named(settings, "src/config/")];
    });
    expect(paths.length).toBeGreaterThan(50);
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });
});
