// Redis finds a misspelled name only when its branch runs, so luacheck looks for one. It checks whole scripts, because
// a script's include files share their local variables.

import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readNodeScripts } from "../../src/store/quorum/scripts/load.ts";
import { SCRIPTS as COPY_SCRIPTS } from "../../src/store/redis/copy/side.ts";
import { readInboxScripts } from "../../src/store/redis/inbox/store.ts";
import { readStoreScripts } from "../../src/store/redis/scripts/load.ts";
import { ScriptLoader } from "../../src/store/redis-client/script.ts";
import { freshFolder } from "../support/sidecar.ts";

const REDIS_GLOBALS = ["redis", "struct", "bit", "cjson", "KEYS", "ARGV"];

/** Returns luacheck's warnings about global names, which Redis does not allow. */
function undefinedNames(scripts: Readonly<Record<string, { readonly text: string }>>): string {
  const folder = freshFolder();
  onTestFinished(() => folder.remove());
  for (const [name, { text }] of Object.entries(scripts)) {
    writeFileSync(join(folder.path, `${name.replace("/", "-")}.lua`), text);
  }
  const options = ["--no-config", "--formatter=plain", "--std=lua51", "--only=0", "--only=1"];
  const run = spawnSync("luacheck", [".", ...options, "--read-globals", ...REDIS_GLOBALS], { cwd: folder.path });
  if (run.error !== undefined) throw run.error;
  return `${run.stdout}${run.stderr}`;
}

it.each([
  ["records", readStoreScripts()],
  ["the inbox", readInboxScripts(undefined)],
  ["leases", readNodeScripts()],
  ["copies", COPY_SCRIPTS],
])("the Lua scripts for %s, with their includes expanded, use no undefined name", (_, scripts) => {
  expect(undefinedNames(scripts)).toBe("");
});

it("the check itself detects a misspelled name in a Lua script", () => {
  const text = readStoreScripts().begin.text.replace("pack('>I4', duplicates + 1)", "pack('>I4', duplicats + 1)");
  expect(undefinedNames({ begin: { text } })).toContain("accessing undefined variable 'duplicats'");
});

const SCRIPTS = new URL("../../src/store/redis/scripts/", import.meta.url);
/** lib/batch.lua declares these for every script. Constants are left out too. */
const HELPERS = ["call", "sub", "byte", "format", "pack", "unpack", "band", "bor", "spread"];

it("each include of Begin and Complete lists the outer locals that it reads or changes", () => {
  const read = (path: string) => readFileSync(new URL(path, SCRIPTS), "utf8");
  const paths = new Set(["begin.lua", "complete.lua", "lib/stream.lua"]);
  for (const path of paths) for (const [, next = ""] of read(path).matchAll(/@include (\S+)/g)) paths.add(next);
  const includes = [...paths].slice(2);
  const loader = new ScriptLoader(SCRIPTS, undefined);
  const report = undefinedNames(Object.fromEntries(includes.map((path) => [path, { text: loader.composed(path) }])));
  for (const path of includes) {
    const lines = report.split("\n").filter((line) => line.includes(path.replace("/", "-")));
    const used = lines.flatMap((line) => /'([a-z_]+)'/.exec(line)?.[1] ?? []).filter((name) => !HELPERS.includes(name));
    const lists = read(path).match(/(?<=^-- (Reads|Changes) {2}).*(\n-- {4}.*)*/gm) ?? [];
    const listed = lists.join().match(/\w+/g) ?? [];
    expect(new Set(listed), path).toEqual(new Set(used));
  }
});
