/** The archive, built on the oldest supported Node and run where there is no other. */
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { archiveFile } from "../../scripts/support/release.ts";
import { ROOT } from "../../scripts/support/run.ts";
import { onceward as packaged } from "../cli/process.ts";
import { blockOf, page } from "../docs/followed.ts";
import { PATIENT } from "../drill/run.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { fetchConsole } from "../support/console-files.ts";
import { reservePort } from "../support/ports.ts";
import { PASSWORD, PostgresServer, ROLE } from "../support/postgres-server.ts";
import { untilReady } from "../support/ready.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, type RunningSidecar, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { inRoot, MAY_MOUNT, makeBareRoot, NOBODY } from "./bare-root.ts";
import { execute, oldestNodeFolder, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const FILE = archiveFile(`${process.platform}-${process.arch}`);
const TOP = basename(FILE, ".tar.gz");
const { path: folder, remove } = freshFolder();
const root = join(folder, "root");
const unpacked = join(root, "opt", TOP);
let here: { folder: string; node: string };

beforeAll(async () => {
  here = { folder, node: await oldestNodeFolder(manifest) };
  // Other users must be able to read the archive's files, whatever the builder's umask is.
  await succeed(here, "sh", "-ec", 'umask 077; node "$0" archive --out=.', join(ROOT, "scripts/release.ts"));
  makeBareRoot(root, join(here.node, "node"));
  await succeed(here, "tar", "-xzf", FILE, "-C", join(root, "opt"));
  symlinkSync(`../../../opt/${TOP}/onceward`, join(root, "usr/local/bin/onceward"));
}, PROGRAM_MS_MAX);
afterEach(() => killAll());
afterAll(remove, PROGRAM_MS_MAX);

describe("the archive", () => {
  it("has at most 60 MB, and adds only its command to the PATH", () => {
    expect(statSync(join(folder, FILE)).size).toBeLessThanOrEqual(60_000_000);
    expect(readdirSync(unpacked).sort()).toEqual(["LICENSE", "THIRD-PARTY.txt", "lib", "onceward", "sbom.cdx.json"]);
  });

  it("names Node and the native packages in its SBOM and its notices", () => {
    const version = `${manifest.engines.node.replace(">=", "")}.0`;
    const { components, dependencies } = JSON.parse(readFileSync(join(unpacked, "sbom.cdx.json"), "utf8"));
    expect(components).toContainEqual(expect.objectContaining({ name: "node", version }));
    expect(components).toContainEqual(expect.objectContaining({ name: "classic-level" }));
    expect(dependencies[0].dependsOn).toContain(`node@${version}`);
    const notices = readFileSync(join(unpacked, "THIRD-PARTY.txt"), "utf8");
    expect(notices).toContain(`node ${version} (MIT)\n\n${readFileSync(join(here.node, "../LICENSE"), "utf8").trim()}`);
    expect(notices).toContain("This package includes deps/leveldb");
  });

  it("is installed by the commands of install.md", async () => {
    const commands = blockOf(page("docs/install.md"), "archive").replaceAll("linux-x64", `linux-${process.arch}`);
    const printed = await succeed(here, "sh", "-ec", `${commands}\ncd /; command -v onceward; onceward --version`);
    expect(printed).toBe(`${FILE}: OK\n${join(folder, TOP, "onceward")}\n${manifest.version}\n`);
  });

  it("says what to do if its command was copied", async () => {
    cpSync(join(unpacked, "onceward"), join(folder, "copied"));
    const stderr = expect.stringMatching(/^onceward cannot start: .*lib\/node is missing\. Link to this command/);
    expect(await execute(here, join(folder, "copied"))).toMatchObject({ code: 78, stderr });
  });

  it("is not built with a Node that comes without its licence", async () => {
    const node = join(folder, "other/bin");
    cpSync(join(here.node, "node"), join(node, "node"));
    const ended = await execute({ folder, node }, "node", join(ROOT, "scripts/release.ts"), "archive", "--out=other");
    expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining("LICENSE is missing") });
    expect(readdirSync(join(folder, "other"))).toEqual(["bin"]);
  });
});

describe.skipIf(!MAY_MOUNT)("in a read-only root without Node, as another user, the archive", () => {
  const run = (...command: readonly string[]) => execute(here, ...inRoot(root, ...command));
  const serve = (env: Readonly<Record<string, string>>) => startProcess(env, inRoot(root, "onceward", "serve"));
  const calling = ({ ready }: RunningSidecar, key: string) => [
    "run",
    key,
    "-o",
    "job",
    "--address",
    ready.listen,
    "--",
  ];
  const charge = async (sidecar: RunningSidecar, text: string) =>
    (await run("onceward", ...calling(sidecar, "payment-14"), "sh", "-c", `echo ${text}`)).stdout;

  async function stop(sidecar: RunningSidecar): Promise<void> {
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
  }

  const STORES = {
    embedded: async () => "embedded:original",
    async redis() {
      const server = await RedisServer.start({ tcp: true });
      onTestFinished(() => server.remove());
      return server.tcpUrl();
    },
    async postgres() {
      const server = await PostgresServer.start({ port: await reservePort() });
      onTestFinished(() => server.remove());
      return `postgres://${ROLE}:${PASSWORD}@127.0.0.1:${server.port}/${await server.newDatabase()}`;
    },
  };

  it("has no Node on the PATH, and cannot change its files", async () => {
    const { stdout } = await run("sh", "-c", "command -v node; grep Uid /proc/self/status; echo 2>&1 >/opt/file");
    expect(stdout).toMatch(/^Uid:\s+65534.*\n.*Read-only file system\n$/);
  });

  it.each(Object.entries(STORES))("serves on %s, and restores a backup of it", async (name, open) => {
    const store = await open();
    const sidecar = await serve({ ONCEWARD_STORE: store });
    await untilReady(sidecar.ready.ops);
    expect([await charge(sidecar, name), await charge(sidecar, "again")]).toEqual([`${name}\n`, `${name}\n`]);
    await stop(sidecar);
    expect(await run("onceward", "copy", store, `file:${name}.backup`)).toMatchObject({ code: 0 });
    expect(await run("onceward", "copy", `file:${name}.backup`, `embedded:${name}`)).toMatchObject({ code: 0 });
    expect(await charge(await serve({ ONCEWARD_STORE: `embedded:${name}` }), "again")).toBe(`${name}\n`);
  });

  it("opens a store that the package wrote", async () => {
    const earlier = await startProcess({ ONCEWARD_STORE: `embedded:${root}/data/earlier` });
    await packaged([...calling(earlier, "payment-14"), "echo", "earlier"]);
    await stop(earlier);
    await succeed(here, "chown", "-R", NOBODY, join(root, "data/earlier"));
    expect(await charge(await serve({ ONCEWARD_STORE: "embedded:earlier" }), "again")).toBe("earlier\n");
  });

  it("passes on variables, exit statuses and signals", async () => {
    const sidecar = await serve({});
    const variables = ["spring.profiles.active=a b", "PATH=/nowhere", "SHELLOPTS=errexit", "LC_ALL=xx_XX", "node=3"];
    const listed = await run(...variables, "/usr/local/bin/onceward", ...calling(sidecar, "variables"), "/bin/env");
    expect(listed.stdout.split("\n")).toEqual(expect.arrayContaining(variables));
    expect(listed).toMatchObject({ stdout: expect.not.stringContaining("onceward_"), stderr: "" });
    expect(await run("onceward", ...calling(sidecar, "status"), "sh", "-c", "exit 7")).toMatchObject({ code: 7 });
    const script = "trap 'exit 9' TERM; echo waiting; while sleep 0.1; do :; done";
    const waiting = spawnSidecar({}, inRoot(root, "onceward", ...calling(sidecar, "signal"), "sh", "-c", script));
    await expect.poll(waiting.stdout).toBe("waiting\n");
    waiting.signal("SIGTERM");
    expect(await waiting.exited).toEqual({ code: 9, signal: null });
  });

  it("starts without readlink, grep and base64", async () => {
    const bare = join(folder, "bare");
    makeBareRoot(bare, join(here.node, "node"), []);
    await succeed(here, "tar", "-xzf", FILE, "-C", join(bare, "opt"));
    const ended = await execute(here, ...inRoot(bare, "a.b=x", `/opt/${TOP}/onceward`, "--version"));
    expect(ended).toEqual({ code: 0, stdout: `${manifest.version}\n`, stderr: "" });
  });

  it("guards a service, and serves the console", async () => {
    let receipts = 0;
    const upstream = createServer((_, response) => response.end(`receipt ${++receipts}`));
    await once(upstream.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => upstream.close().closeAllConnections());
    const ONCEWARD_HTTP_UPSTREAM = `127.0.0.1:${(upstream.address() as AddressInfo).port}`;
    const { ready } = await serve({ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM, ...GUARD_CHOICES });
    const request = { method: "POST", headers: { authorization: "Bearer a", "idempotency-key": "payment-18" } };
    const send = async () => (await fetch(`http://${ready.http}/charges`, request)).text();
    expect([await send(), await send(), receipts]).toEqual(["receipt 1", "receipt 1", 1]);
    const relay = await startProcess({ ONCEWARD_ADDRESS: ready.listen }, inRoot(root, "onceward", "console", "--json"));
    expect(await fetchConsole(Object(relay.ready).url)).toContain("/assets/main.js");
  });

  it("writes the protos", async () => {
    expect(await run("onceward", "protos", "protos")).toMatchObject({ code: 0 });
    expect(readFileSync(join(root, "data/protos/google/rpc/status.proto"), "utf8")).toContain("message Status");
  });

  it("drills a service", async () => {
    cpSync(join(ROOT, "test/drill/stub.ts"), join(root, "opt/stub.mts"));
    const port = await reservePort();
    const start = ["--start", `PORT=${port} EFFECTS=/data /opt/${TOP}/lib/node /opt/stub.mts`];
    const count = ["--count", 'cat "$DRILL_KEY" 2>/dev/null | wc -l'];
    const args = [`http://127.0.0.1:${port}/`, ...start, ...count, ...PATIENT, "--only", "retry,restart", "--json"];
    const { stdout } = await run("onceward", "drill", ...args);
    expect(JSON.parse(stdout).cases).toMatchObject([{ verdict: "once" }, { verdict: "duplicated" }]);
  });

  it("plays the demo", { timeout: PROGRAM_MS_MAX }, async () => {
    const demo = await run("onceward", "demo", "--act", "once", "--events", "12", "--copies", "1", "--clients", "3");
    expect(demo).toMatchObject({ code: 0, stderr: "" });
    expect(demo.stdout).toContain("With onceward each of the 12 events had its effect exactly once");
  });

  it.each([[[]], [["--console"]]])("names a read-only temporary folder for demo %j", async (flags) => {
    const stderr =
      "onceward: the demo cannot write to the temporary folder /opt (EROFS): set TMPDIR to a writable folder\n";
    expect(await run("TMPDIR=/opt", "onceward", "demo", ...flags)).toEqual({ code: 78, stdout: "", stderr });
  });
});
