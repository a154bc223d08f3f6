/** The TypeScript client keeps the public API of the latest release. */

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { freshFolder } from "../support/sidecar.ts";
import { HOW_TO_BREAK, unlistedBreaks } from "./breaks.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const SOURCE = "clients/typescript/src";
const tree = treeOf(LATEST_RELEASE);

/** The client's tests in a tree that import none of its internal modules. */
function publicTests(tree: string, entries: readonly string[]): string[] {
  return globSync("test/clients/typescript/*.test.ts", { cwd: tree }).filter((file) => {
    const imported = readFileSync(join(tree, file), "utf8").match(/(?<=clients\/typescript\/src\/)[\w/.-]+/g) ?? [];
    return imported.every((module) => entries.includes(module));
  });
}

describe.skipIf(tree === undefined)(`after an upgrade from the TypeScript client of ${LATEST_RELEASE.version}`, () => {
  it("its exports remain, and its own tests, examples and CLI still compile", () => {
    const { path, remove } = freshFolder();
    onTestFinished(remove);
    for (const part of ["src", "proto", "test", "clients/conformance", "examples", "scripts", "package.json"]) {
      cpSync(join(tree!.path, part), join(path, part), { recursive: true });
    }
    symlinkSync(join(ROOT, "node_modules"), join(path, "node_modules"));
    // The types of the messages are not committed.
    execFileSync(process.execPath, ["scripts/generate-types.ts"], { cwd: path });
    const { exports } = JSON.parse(readFileSync(join(tree!.path, SOURCE, "../package.json"), "utf8"));
    const entries = Object.keys(exports).map((name) => (name === "." ? "index.ts" : `${name.slice(2)}.ts`));
    // Each entry point must still export every name, types included.
    const reexports = entries
      .filter((file) => existsSync(join(tree!.path, SOURCE, file)))
      .map((file) => {
        const text = readFileSync(join(tree!.path, SOURCE, file), "utf8");
        const lists = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(
          ([, list = ""]) => list.match(/\w+(?=\s*(?:,|$))/g) ?? [],
        );
        const declared =
          text.match(/(?<=^export (?:async |abstract )?(?:function|class|const|interface|type) )\w+/gm) ?? [];
        const names = [...new Set([...lists, ...declared])];
        expect(names, file).not.toEqual([]);
        writeFileSync(join(path, `exports-${file}`), `export type { ${names} } from "./${SOURCE}/${file}";`);
        return `exports-${file}`;
      });
    const include = [...reexports, "examples", "src/cli", ...publicTests(path, entries)];
    // The release leaves out the examples that need libraries of their own.
    const { exclude } = JSON.parse(readFileSync(join(tree!.path, "tsconfig.json"), "utf8"));
    const config = { extends: join(ROOT, "tsconfig.json"), include, exclude };
    writeFileSync(join(path, "tsconfig.json"), JSON.stringify(config));
    const findingsWith = (root: string) => {
      rmSync(join(path, SOURCE), { recursive: true, force: true });
      cpSync(join(root, SOURCE), join(path, SOURCE), { recursive: true });
      const { status, stdout } = spawnSync(join(ROOT, "node_modules/.bin/tsc"), { cwd: path, encoding: "utf8" });
      expect(status === 0, "only findings make the compiler fail").toBe(stdout === "");
      expect(stdout, "a syntax or configuration error hides all others").not.toMatch(/^error |error TS100\d:/m);
      return unlistedBreaks("typescript", stdout);
    };
    // What fails with the release's own client too comes from today's versions of other libraries.
    const unrelated = new Set(findingsWith(tree!.path));
    const breaks = findingsWith(ROOT).filter((finding) => !unrelated.has(finding));
    expect(breaks, HOW_TO_BREAK).toEqual([]);
  }, 300_000);
});
