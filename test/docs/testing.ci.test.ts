/** Runs the blocks of docs/testing.md and docs/reference/test-setups.md against the tutorial's programs. */
import { symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { CLIENT, pythonWithTools } from "../clients/python/python.ts";
import { execute, OWN_NODE, PROGRAM_MS_MAX, succeed } from "../package/stranger.ts";
import { DATABASE, startDatabase } from "../support/database.ts";
import { programFolder } from "../support/postgres-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { openWire } from "../support/wire.ts";
import { blockOf, page, ROOT, run, withTestedProgram } from "./followed.ts";

const PAGE = page("docs/testing.md") + page("docs/reference/test-setups.md");
const TUTORIAL = page("docs/tutorial.md");
const SOURCES = join(ROOT, "clients/typescript/src");

const { path: folder, remove } = freshFolder();
const database = await startDatabase("postgres");
const DATABASE_URL = `postgres://test@${encodeURIComponent(database.place.path)}:5432/${DATABASE}`;
const PATH = [folder, OWN_NODE, process.env.PATH, programFolder()].join(delimiter);
const ONCEWARD_ADDRESS = `unix:${folder}/no-sidecar`;
const shell = { folder, node: OWN_NODE, env: { ...CLIENT, DATABASE_URL, PATH, ONCEWARD_ADDRESS, NO_COLOR: "1" } };
const save = (name: string, text: string) => writeFileSync(join(folder, name), text, { mode: 0o755 });

beforeAll(async () => {
  await succeed(shell, "psql", DATABASE_URL, "-c", /<<'SQL'\n(.*?)\nSQL/s.exec(TUTORIAL)?.[1] ?? "");
  for (const [, name = ""] of PAGE.matchAll(/<!-- tried: (\S+\.\w+) -->/g)) save(name, blockOf(PAGE, name));
  save("onceward", `#!/bin/sh\nexec ${withTestedProgram("onceward serve")}\n`);
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const alias = {
    "@onceward/client/testing": `${SOURCES}/testing.ts`,
    "@onceward/client/express": `${SOURCES}/express.ts`,
    "@onceward/client": `${SOURCES}/index.ts`,
  };
  // As an installed package, the client is loaded by Node, and only once.
  const test = { alias, server: { deps: { external: ["SOURCES"] } }, testTimeout: 120_000, hookTimeout: 120_000 };
  const config = JSON.stringify({ cacheDir: "cache", test }).replace('"SOURCES"', String(/clients\/typescript\/src/));
  save("vitest.config.mjs", `export default ${config};`);
});
afterAll(async () => {
  await database.stop();
  remove();
});

/** The tutorial's program with the page's changes. */
function programOf(name: string): string {
  let code = new RegExp(`<!-- tutorial: \\w+ ${name} -->\n\`{3}\\w+\n(.*?)\`{3}`, "s").exec(TUTORIAL)?.[1] ?? "";
  for (const [, before = "", after = ""] of blockOf(PAGE, name).matchAll(/^-(.*\n)((?:\+.*\n)+)/gm)) {
    expect(code).toContain(before);
    code = code.replace(before, after.replace(/^\+/gm, ""));
  }
  return code;
}

describe.each([
  {
    name: "server.mjs",
    test: (...only: string[]) => execute(shell, "node_modules/.bin/vitest", "run", "--no-file-parallelism", ...only),
    unit: "unit.test.mjs",
    passed: /Tests +6 passed \(6\)/,
    inTx: "attemptOf(request).inTx(",
    unprotected: "((db, write) => write(db))(",
  },
  {
    name: "server.py",
    test: async (...only: string[]) =>
      execute(shell, await pythonWithTools(), "-m", "pytest", "-p", "onceward.pytest_plugin", ...only),
    unit: "test_unit.py",
    passed: /= 4 passed/,
    inTx: "onceward.attempt().in_tx(db, insert)",
    unprotected: "insert()",
  },
])("the page's tests of $name", { timeout: PROGRAM_MS_MAX }, ({ name, test, unit, passed, inTx, unprotected }) => {
  it("pass", async () => {
    save(name, programOf(name));
    const { code, stdout, stderr } = await test();
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(passed);
  });

  it("fail for the crash and the late retry if the insert has no effect row", async () => {
    save(name, programOf(name).replace(inTx, unprotected));
    const { stdout, stderr } = await test(unit);
    expect(stdout).toMatch(/\b2 failed\W+\d passed/);
    expect(stdout + stderr).toMatch(/payment\W+2/);
  });
});

it("the page's fixture reports a sidecar that cannot start", { timeout: PROGRAM_MS_MAX }, async () => {
  const name = "integration.test.mjs";
  onTestFinished(() => save(name, blockOf(PAGE, name)));
  save(name, blockOf(PAGE, name).replace("const env = {", 'const env = { ONCEWARD_CONFIG: "missing.yaml",'));
  const { stderr } = await execute(shell, "node_modules/.bin/vitest", "run", name);
  expect(stderr).toContain("onceward exited with 78");
});

it("the page's command frees a held key", { timeout: PROGRAM_MS_MAX }, async () => {
  const wire = await openWire();
  const client = openOnceward({ address: wire.address, namespace: "shop", timeoutMs: 60_000 });
  onTestFinished(async () => {
    client.close();
    await wire.stop();
    await wire.close();
  });
  await expect(client.once("mail", "a", () => Promise.reject(new Error("a bug")))).rejects.toThrow("a bug");
  await wire.advance(30_000);
  await expect(client.once("mail", "a", () => "sent")).rejects.toMatchObject({ outcome: "unresolved" });
  await run("sh", ["-c", blockOf(PAGE, "free")], { ONCEWARD_ADDRESS: wire.address });
  expect(await client.once("mail", "a", () => "sent")).toBe("sent");
});
