import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import client from "../../clients/typescript/package.json" with { type: "json" };
import { CACHE, makeOnce } from "../../scripts/support/cache.ts";
import { packTypescript } from "../../scripts/support/release.ts";
import { ROOT } from "../../scripts/support/run.ts";
import { exampleOf, page } from "../docs/followed.ts";
import { followTutorial } from "../docs/tutorial.ts";
import { DATABASE, startDatabase } from "../support/database.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { hasTool } from "../support/tools.ts";
import { servedExamples } from "./served.ts";
import { execute, nodeFolder, OWN_NODE, oldestNodeFolder, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const { path: project, remove } = freshFolder();
const env: Record<string, string> = {};
const here = { folder: project, node: OWN_NODE, env };
const JEST = "jest@30.5.2";
/** From the oldest that it is for. */
const nodes: string[] = [];

beforeAll(async () => {
  const [packed] = packTypescript(project);
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  // As the page has it.
  const install = /^npm (install \S+)/m.exec(page("clients/typescript/README.md"))?.[1] ?? "";
  expect(install).toBe(`install ./${packed}`);
  await succeed(here, "npm", ...install.split(" "));
  nodes.push(await oldestNodeFolder(client), OWN_NODE);
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${join(project, "store")}` });
  env.ONCEWARD_ADDRESS = sidecar.ready.listen;
  const opened = `openOnceward({ address: "${sidecar.ready.listen}" })`;
  const write = (name: string, program: string) =>
    writeFileSync(join(project, `${name}.ts`), program.replace("openOnceward()", opened));
  write("example", exampleOf(page("clients/typescript/README.md")));
  for (const { name, program } of servedExamples()) write(name, program);
  // What a service with a framework has beside the client. The compiler finds no types but those of the framework.
  mkdirSync(join(project, "node_modules/@types"), { recursive: true });
  for (const name of ["express", "fastify", "@types/express", "@nestjs", "rxjs", "hono", "pg", "@types/pg"]) {
    rmSync(join(project, "node_modules", name), { recursive: true, force: true }); // npm may leave an empty scope
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
  }
}, PROGRAM_MS_MAX);
beforeAll(async () => {
  if (!hasTool("postgres")) return undefined;
  const { place, stop } = await startDatabase("postgres");
  Object.assign(env, { PGHOST: place.path, PGPORT: "5432", PGUSER: "test", PGDATABASE: DATABASE });
  return stop;
});
afterAll(async () => {
  await killAll();
  remove();
});

const MIXED_BUILDS = `
import { Fatal, Retryable } from "@onceward/client";
import("@onceward/client").then(async (esm) => {
  console.log(esm.Fatal === Fatal);
  const onceward = esm.openOnceward();
  for (const error of [new Retryable("busy"), new Fatal("declined")]) {
    await onceward.once("mixed", error.name, () => Promise.reject(error)).catch(() => {});
    const found = await onceward.get({ operation: "mixed", key: error.name });
    console.log(found.kind === "found" && found.record.state);
  }
  onceward.close();
});
`;

/** `structuredClone` returns an object from outside Jest's realm. */
const JEST_TEST = `
const { openOnceward } = require("@onceward/client");
test("charges once", async () => {
  const onceward = openOnceward();
  const charge = jest.fn(async () => "receipt");
  const call = () => onceward.once("jest", "order", charge, { fingerprint: structuredClone({ extras: {} }) });
  expect([await call(), await call(), charge.mock.calls.length]).toEqual(["receipt", "receipt", 1]);
  onceward.close();
});
`;

/** The application opens its client when it is loaded, with an address where no sidecar listens. */
const JEST_MOCK_TEST = `
const { resetOnceward } = require("@onceward/client/testing");
jest.mock("@onceward/client", () => require("@onceward/client/testing"));
beforeEach(resetOnceward);
const { Fatal, openOnceward } = require("@onceward/client");
const onceward = openOnceward({ address: "unix:missing.sock" });
test.each(["first", "second"])("has its own records: %s", async (name) => {
  expect(await onceward.once("jest", "order", () => new Fatal(name).message)).toBe(name);
});
`;

/** Collects garbage before the handler reads the request, and before the caller reads the rewrapped response. */
const COLLECTED = `
import { setTimeout } from "node:timers/promises";
import { openOnceward } from "@onceward/client";
import { idempotencyKey } from "@onceward/client/fetch";
async function collect() {
  for (let round = 0; round < 3; round++) await setTimeout(10).then(() => gc());
}
const onceward = openOnceward();
const echo = idempotencyKey(onceward, () => "user")(async (request) => {
  await collect();
  return new Response(await request.text());
});
const charge = { method: "POST", headers: { "Idempotency-Key": process.version }, body: "100 cents" };
const response = await echo(new Request("http://127.0.0.1/", charge)).then((own) => new Response(own.body, own));
await collect();
console.log(await response.text());
onceward.close();
`;

describe("the TypeScript client, installed from its tarball", () => {
  it("has its types with it, and its licence", async () => {
    const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
    const check = ["--strict", "--module", "nodenext", "--target", "esnext", ...types, "example.ts"];
    await succeed(here, join(ROOT, "node_modules/.bin/tsc"), ...check);
    const licence = readFileSync(join(project, "node_modules/@onceward/client/LICENSE"), "utf8");
    expect(licence).toBe(readFileSync(join(ROOT, "LICENSE"), "utf8"));
    expect(existsSync(join(project, "example.js"))).toBe(true);
  });

  it.for(servedExamples())(
    "guards a server, whichever way a service finds its modules: $name",
    async (example, test) => {
      test.skip(example.needsPostgres && !hasTool("postgres"), "PostgreSQL is not installed");
      const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
      const check = ["--strict", "--experimentalDecorators", "--target", "esnext", ...types, `${example.name}.ts`];
      const compile = join(ROOT, "node_modules/.bin/tsc");
      await succeed(here, compile, "--module", "esnext", "--moduleResolution", "bundler", "--noEmit", ...check);
      await succeed(here, compile, "--module", "nodenext", ...check);
      const [oldest = OWN_NODE] = nodes;
      const run = await execute({ ...here, node: oldest }, "node", `${example.name}.js`);
      expect(run).toEqual({ code: 0, stdout: example.prints, stderr: "" });
    },
  );

  it("runs the tutorial with Express", { timeout: PROGRAM_MS_MAX }, async (test) => {
    test.skip(!hasTool("postgres"), "PostgreSQL is not installed");
    const tarball = join(project, `onceward-client-${client.version}.tgz`);
    const npm = { npm_config_prefer_offline: "true", npm_config_audit: "false" };
    await followTutorial("express", { socketFolder: env.PGHOST ?? "", tarball, env: npm });
  });

  it("charges once, on the oldest Node it is for as on the newest", async () => {
    const runs = [];
    for (const node of nodes) runs.push(await execute({ folder: project, node }, "node", "example.js"));
    expect(runs).toEqual(["charging\n100\n", "100\n"].map((stdout) => ({ code: 0, stdout, stderr: "" })));
  });

  it("names the Node that it needs, before any effect runs on an older one", async () => {
    const run = await execute({ folder: project, node: await nodeFolder("20.20.2") }, "node", "example.js");
    const stderr = expect.stringContaining(`needs Node ${client.engines.node.replace(">=", "")} or later, and this is`);
    expect(run).toEqual({ code: 1, stdout: "", stderr });
  });

  it("loads the SQS adapter in both module systems, and does not install the AWS SDK", async () => {
    const sdk = join(project, "node_modules/@aws-sdk");
    expect(existsSync(join(sdk, "client-sqs"))).toBe(false);
    rmSync(sdk, { recursive: true, force: true });
    symlinkSync(join(ROOT, "node_modules/@aws-sdk"), sdk);
    const both = 'import("@onceward/client/sqs").then((esm) => [esm, require("@onceward/client/sqs")])';
    const script = `${both}.then((all) => console.log(all.map(({ consume }) => typeof consume).join()))`;
    const [oldest = OWN_NODE] = nodes;
    const printed = await succeed({ ...here, node: oldest }, "node", "--input-type=commonjs", "--eval", script);
    expect(printed).toBe("function,function\n");
  });

  it("has a client for tests in both module systems, with the package's other exports", async () => {
    const both = 'import("@onceward/client/testing").then((esm) => [esm, require("@onceward/client/testing")])';
    const use = '(module) => module.openOnceward().once("charge", "k", () => module.Fatal.name)';
    const script = `${both}.then((all) => Promise.all(all.map(${use}))).then((names) => console.log(names.join()))`;
    const [oldest = OWN_NODE] = nodes;
    const printed = await succeed({ ...here, node: oldest }, "node", "--input-type=commonjs", "--eval", script);
    expect(printed).toBe("Fatal,Fatal\n");
  });

  it("keeps request and response bodies readable after a garbage collection", async () => {
    writeFileSync(join(project, "collected.js"), COLLECTED);
    for (const node of nodes) {
      expect(await succeed({ ...here, node }, "node", "--expose-gc", "collected.js")).toBe("100 cents\n");
    }
  });

  it("runs as an ES module bundle, built as the README shows", async () => {
    const [command] = /^esbuild [^`]+/m.exec(page("clients/typescript/README.md")) ?? [];
    await succeed(here, "sh", "-c", `"$0"/${command}`, join(ROOT, "node_modules/.bin"));
    expect(await succeed(here, "node", "bundle.mjs")).toMatch(/100\n$/);
  });

  it("has types for require, and recognizes errors from the other build", async () => {
    writeFileSync(join(project, "mixed.cts"), MIXED_BUILDS);
    const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
    const check = ["--strict", "--module", "node16", "--target", "esnext", ...types, "mixed.cts"];
    await succeed(here, join(ROOT, "node_modules/.bin/tsc"), ...check);
    expect(await succeed(here, "node", "mixed.cjs")).toBe("false\nretryable\nfailed\n");
  });

  it("works in Jest without configuration", { timeout: PROGRAM_MS_MAX }, async () => {
    const jest = join(CACHE, JEST);
    await makeOnce(jest, async (folder) => {
      await succeed({ ...here, folder }, "npm", "install", "--ignore-scripts", "--prefix", folder, JEST);
    });
    writeFileSync(join(project, "once.test.cjs"), JEST_TEST);
    writeFileSync(join(project, "mock.test.cjs"), JEST_MOCK_TEST);
    const run = await execute(here, join(jest, "node_modules/.bin/jest"), "--no-watchman", "--testTimeout=60000");
    expect(run).toMatchObject({ code: 0, stderr: expect.stringContaining("3 passed") });
  });
});
