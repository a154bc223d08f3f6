/** The README's first commands, in a clone on a machine with Node 20 and npm 10. */
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import runtime from "../../scripts/runtime/package.json" with { type: "json" };
import { ROOT } from "../../scripts/support/run.ts";
import { blockOf, linesOf, page } from "../docs/followed.ts";
import { fetchConsole } from "../support/console-files.ts";
import { freshFolder, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { cloneTo } from "./checkout.ts";
import { environmentOf, execute, nodeFolder, npmFolder, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const { path, remove } = freshFolder();
const folder = join(path, "onceward");
let here: { folder: string; node: string };
let sidecar: RunningSidecar | undefined;

beforeAll(async () => {
  mkdirSync(folder);
  await cloneTo(folder);
  here = { folder, node: [await nodeFolder("20.20.2"), await npmFolder("10.9.11")].join(delimiter) };
  const [start = ""] = linesOf(page("README.md"), "checkout");
  // In a session of its own, so that the signal reaches all that the shell has started, as Ctrl-C does.
  sidecar = await startProcess(environmentOf(here), ["env", "--chdir", folder, "setsid", "sh", "-c", start]);
}, PROGRAM_MS_MAX);

afterAll(async () => {
  if (sidecar !== undefined) process.kill(-sidecar.pid, "SIGINT");
  await sidecar?.exited;
  remove();
}, PROGRAM_MS_MAX);

it("installs at most 400 MB", async () => {
  const used = await succeed(here, "du", "--summarize", "--apparent-size", "--block-size=1MB", "node_modules");
  expect(Number.parseInt(used, 10)).toBeLessThanOrEqual(400);
});

it("serves the README's calls", async () => {
  const env = { ONCEWARD_ADDRESS: sidecar?.ready.listen ?? "" };
  const printed = await succeed({ ...here, env }, "sh", "-ec", blockOf(page("README.md"), "duplicate"));
  expect(printed).toBe("first charge\nfirst charge\n");
});

it("has what the demo, the console and protos read", { timeout: PROGRAM_MS_MAX }, async () => {
  const program = join(folder, "scripts/bin/onceward");
  await succeed(here, program, "demo", "--act", "once", "--events", "12", "--copies", "1", "--clients", "3");
  expect(await succeed(here, program, "protos", join(path, "protos"))).toContain("google/rpc/status.proto");
  const relay = await startProcess({ ONCEWARD_ADDRESS: sidecar?.ready.listen ?? "" }, [program, "console", "--json"]);
  onTestFinished(() => relay.signal("SIGKILL"));
  expect(await fetchConsole(Object(relay.ready).url)).toContain("/assets/main.js");
});

it.each(["test", "test:all"])("says in one line that npm run %s needs npm ci", async (script) => {
  const stderr = "The tests need the development dependencies: run npm ci\n";
  expect(await execute(here, "npm", "run", "--silent", script)).toEqual({ code: 1, stdout: "", stderr });
});

it("keeps its Node after an install without scripts", { timeout: PROGRAM_MS_MAX }, async () => {
  await succeed(here, "npm", "install", "--omit=dev", "--no-save", "--ignore-scripts");
  expect(await succeed(here, "scripts/bin/onceward", "--version")).toBe(`${manifest.version}\n`);
});

it.each(["rebuild", "install"])("links its Node again in npm %s", { timeout: PROGRAM_MS_MAX }, async (command) => {
  rmSync(join(folder, "node_modules/.bin/node"));
  await succeed(here, "npm", command, "--omit=dev");
  expect(await succeed(here, "scripts/bin/onceward", "--version")).toBe(`${manifest.version}\n`);
});

it("has a hash in the lock file for the Node of each platform, and no script that downloads another", () => {
  const { packages } = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8"));
  // Not every platform's package is published for every release of Node.
  for (const [name, version] of Object.entries(runtime.optionalDependencies)) {
    expect(version).toMatch(/^26\.\d+\.\d+$/);
    expect(packages[`node_modules/${name}`]).toMatchObject({ version, integrity: expect.stringMatching(/^sha512-/) });
    expect(packages[`node_modules/${name}`], "delete this field, as ADR 2 explains").not.toHaveProperty("bin");
  }
  expect(packages).not.toHaveProperty("node_modules/node");
});

it("has the same versions as a full install", () => {
  expect(manifest.devDependencies).toMatchObject(runtime.dependencies);
});
