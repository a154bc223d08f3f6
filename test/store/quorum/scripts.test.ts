import { describe, expect, it } from "vitest";
import { type NodeScriptName, readNodeScripts } from "../../../src/store/quorum/scripts/load.ts";
import { leaseLab } from "../../support/lease-lab.ts";
import { sources } from "../../support/tree.ts";

const scripts = readNodeScripts();
const names = Object.keys(scripts) as NodeScriptName[]; // Object.keys loses the key type
const includeFiles = sources("src/store/quorum/scripts/lib/*.lua");
const scriptFiles = sources("src/store/quorum/scripts/*.lua");
const HEADER = /^--\[\[\n([\s\S]*?)\n\]\]/;

describe("the Lua scripts of a lease node", () => {
  const lab = leaseLab();

  it("have all includes expanded", () => {
    expect(names.length).toBe(scriptFiles.length);
    for (const name of names) expect(scripts[name].text, name).not.toContain("@include");
  });

  it("use every file in lib/", () => {
    const used = scriptFiles.flatMap(({ text }) => [...text.matchAll(/@include lib\/(\S+)/g)].map((match) => match[1]));
    expect(includeFiles.map(({ path }) => path.replace(/^.*\//, "")).filter((name) => !used.includes(name))).toEqual(
      [],
    );
  });

  it.each(scriptFiles.map(({ path, text }) => [path.replace(/^.*\/|\.lua$/g, ""), text] as const))(
    "document the keys, arguments, result and writes in the header comment of %s",
    (name, text) => {
      const header = HEADER.exec(text)?.[1] ?? "";
      expect(header.startsWith(`${name}: `)).toBe(true);
      expect(header).toMatch(/^Returns {2}/m);
      expect(header).toMatch(/^Writes {3}/m);
      const body = scripts[name as NodeScriptName].text; // the first test checks that each file is a script
      for (const list of ["KEYS", "ARGV"]) {
        const listed = [...header.matchAll(new RegExp(`^${list}\\[(\\d+)\\]`, "gm"))].map((match) => Number(match[1]));
        const used = [...body.matchAll(new RegExp(`\\b${list}\\[(\\d+)\\]`, "g"))].map((match) => Number(match[1]));
        expect(listed, list).toEqual(listed.map((_, n) => n + 1));
        expect(listed, list).toEqual([...new Set(used)].sort((a, b) => a - b));
      }
    },
  );

  it("have the SHA that Redis computes", async () => {
    const [node] = await lab.nodes(1);
    for (const name of names)
      expect(await lab.client(node!).script("LOAD", scripts[name].text)).toBe(scripts[name].sha);
  });

  it("never use tostring, which keeps only 14 digits of a number", () => {
    for (const { path, text } of [...includeFiles, ...scriptFiles]) expect(text, path).not.toMatch(/\btostring\b/);
  });
});
