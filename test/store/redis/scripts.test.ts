import { describe, expect, it } from "vitest";
import { ENDED_CHANNEL } from "../../../src/store/redis/scripts/keys.ts";
import { readStoreScripts, type StoreScriptName } from "../../../src/store/redis/scripts/load.ts";
import { redisLab } from "../../support/redis-lab.ts";
import { sources } from "../../support/tree.ts";

const scripts = readStoreScripts();

const names = Object.keys(scripts) as StoreScriptName[]; // Object.keys loses the key type
const includeFiles = sources(
  "src/store/redis/scripts/lib/*.lua",
  "src/store/redis/scripts/record/*.lua",
  "src/store/redis/scripts/indexes/audit.lua",
);
/** The template that runs a batch of calls. The code for one call is inserted at its `@transition` line. */
const BATCH = "batch.lua";
const scriptFiles = sources(
  "src/store/redis/scripts/*.lua",
  "src/store/redis/scripts/upkeep/*.lua",
  "src/store/redis/scripts/indexes/write.lua",
);

describe("the Lua scripts", () => {
  const lab = redisLab();

  it("have all includes expanded", () => {
    expect(names.length).toBe(scriptFiles.length);
    for (const name of names) expect(scripts[name].text, name).not.toMatch(/@include|@transition/);
  });

  it("use every include file", () => {
    const used = [
      BATCH,
      ...[...scriptFiles, ...includeFiles].flatMap(({ text }) =>
        [...text.matchAll(/@include \w+\/(\S+)/g)].map((match) => match[1]),
      ),
    ];
    expect(includeFiles.map(({ path }) => path.replace(/^.*\//, "")).filter((name) => !used.includes(name))).toEqual(
      [],
    );
  });

  it("have the SHA that Redis computes", async () => {
    const client = lab.client(await lab.server());
    for (const name of names) expect(await client.script("LOAD", scripts[name].text)).toBe(scripts[name].sha);
  });

  it("wake waiting callers on the channel that the sidecar subscribes to", () => {
    const wake = includeFiles.find(({ path }) => path.endsWith("/wake.lua"));
    expect(wake?.text).toContain(`'${ENDED_CHANNEL}'`);
  });

  it("call TIME at most once, and only in lib/clock.lua, which tests can replace", () => {
    for (const { path, text } of [...includeFiles, ...scriptFiles]) {
      expect(text.match(/'TIME'/g)?.length ?? 0, path).toBe(path.endsWith("lib/clock.lua") ? 1 : 0);
    }
    for (const name of names.filter((one) => one !== "trial")) {
      expect(scripts[name].text.match(/'TIME'/g)?.length ?? 0, name).toBeLessThanOrEqual(1);
    }
  });

  it("use a test's clock snippet instead of TIME", () => {
    const frozen = readStoreScripts("local now_us, sweep_after = 1000000, 0\n");
    expect(frozen.time.text).toContain("now_us, sweep_after = 1000000, 0");
    for (const name of names) expect(frozen[name].text, name).not.toContain("'TIME'");
  });

  it("never use tostring, which keeps only 14 digits of a number", () => {
    for (const { path, text } of [...includeFiles, ...scriptFiles]) expect(text, path).not.toMatch(/\btostring\b/);
  });
});
