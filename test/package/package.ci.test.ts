import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { linesOf, page } from "../docs/followed.ts";
import { stubArguments } from "../drill/run.ts";
import { fetchConsole } from "../support/console-files.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { cloneTo } from "./checkout.ts";
import { environmentOf, execute, nodeFolder, OWN_NODE, oldestNodeFolder, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const OLDEST = manifest.engines.node.replace(">=", "");
const TOO_OLD = "20.20.2";
const MEGABYTES_MAX = 25;

const { path: folder, remove } = freshFolder();
/** Where somebody installs onceward in that way; its name has what an address would escape. */
const projectOf = (way: string) => join(folder, `${way}, für 100 %`);
const checkout = join(folder, "onceward");
/** What the README says to a stranger, who has the checkout beside the project. */
const [start = ""] = linesOf(page("README.md"), "checkout");
const [build = "", install = "", serve = ""] = linesOf(page("docs/install.md"), "install");
let tarball = "";
let oldNode = "";
/** By version. */
const nodes = new Map<string, string>();

beforeAll(async () => {
  mkdirSync(checkout);
  await cloneTo(checkout);
  oldNode = await nodeFolder(TOO_OLD);
  nodes.set("24", await oldestNodeFolder(manifest));
  nodes.set("26", OWN_NODE);
  const project = projectOf("from a tarball");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), "{}");
  await succeed({ folder: project, node: OWN_NODE }, "sh", "-ec", `${build}\n${install}`);
  tarball = join(checkout, `release/onceward-${manifest.version}.tgz`);
}, PROGRAM_MS_MAX);
afterEach(() => killAll());
afterAll(() => remove());

/** Each way to install: npm's arguments, where it is not installed already, and where the command then lies. */
const WAYS = [
  ["from a tarball", () => [], "node_modules/.bin/onceward"],
  ["from git", () => [`git+file://${checkout}`], "node_modules/.bin/onceward"],
  ["globally", () => ["--global", tarball], "bin/onceward"],
] as const;

describe.each(WAYS)("onceward, installed %s", (way, argumentsOf, command) => {
  const project = projectOf(way);
  beforeAll(async () => {
    if (existsSync(project)) return;
    mkdirSync(project);
    await succeed({ folder: project, node: OWN_NODE }, "npm", "install", "--prefix", ".", ...argumentsOf());
  }, PROGRAM_MS_MAX);

  it(`takes ${MEGABYTES_MAX} MB at most`, async () => {
    const said = await succeed({ folder: project, node: OWN_NODE }, "du", "--summarize", "--block-size=1M", ".");
    expect(Number.parseInt(said, 10)).toBeLessThanOrEqual(MEGABYTES_MAX);
  });

  it.each(["24", "26"])(
    "runs an effect once and plays the demo on Node %s",
    { timeout: PROGRAM_MS_MAX },
    async (version) => {
      const surroundings = { folder: project, node: nodes.get(version) ?? "" };
      const program = join(project, command);
      const { PATH = "" } = environmentOf(surroundings);
      // The default store, in the folder where it is started.
      const sidecar = await startProcess({ PATH }, ["env", "--chdir", project, program, "serve"]);
      expect(sidecar.ready.store).toBe("embedded");
      const env = { ONCEWARD_ADDRESS: sidecar.ready.listen };
      const onceward = (...args: readonly string[]) => execute({ ...surroundings, env }, program, ...args);
      const order = [`order-${version}`, "--operation", "charge"];
      const begun = await onceward("begin", ...order);
      expect(begun).toMatchObject({ code: 0, stdout: expect.stringContaining("STARTED") });
      const token = /^token +(\d+)$/m.exec(begun.stdout)?.[1] ?? "";
      const completed = await onceward("complete", ...order, "--token", token, "--succeeded", "--result", "charged");
      expect(completed).toMatchObject({ code: 0, stdout: expect.stringContaining("STORED") });
      expect((await onceward("begin", ...order)).stdout).toMatch(/REPLAY[\s\S]*charged/);
      const written = await onceward("protos", `protos-${version}`);
      expect(written).toMatchObject({ code: 0, stdout: expect.stringContaining("google/rpc/status.proto") });
      const relay = await startProcess({ PATH, ...env }, [program, "console", "--json"]);
      expect(await fetchConsole(Object(relay.ready).url)).toContain("/assets/main.js");
      sidecar.signal("SIGTERM");
      expect(await sidecar.exited).toEqual({ code: 0, signal: null });
      const demo = await onceward("demo", "--act", "once", "--events", "12", "--copies", "1", "--clients", "3");
      expect(demo).toMatchObject({ code: 0, stderr: "" });
      expect(demo.stdout).toContain("With onceward each of the 12 events had its effect exactly once");
    },
  );

  it("drills a service without a sidecar", async () => {
    const surroundings = { folder: project, node: nodes.get("24") ?? "" };
    const args = [...(await stubArguments(project)), "--only", "retry,restart", "--json"];
    const { code, stdout } = await execute(surroundings, join(project, command), "drill", ...args);
    expect(code).toBe(1);
    expect(JSON.parse(stdout).cases).toMatchObject([{ verdict: "once" }, { verdict: "duplicated" }]);
  });
});

describe("the package", () => {
  it("holds the program, its licences and its page, and nothing else", async () => {
    const files = (await succeed({ folder, node: OWN_NODE }, "tar", "--list", "--file", tarball)).trim().split("\n");
    const others = files.filter((file) => !/^package\/dist\/(?!compiled\/)/.test(file));
    expect(others.sort()).toEqual(
      ["LICENSE", "README.md", "package.json", "src/onceward.js"].map((file) => `package/${file}`),
    );
    expect(files).toContain("package/dist/THIRD-PARTY.txt");
  });

  it.each(["from a tarball", "from git"])("has an SBOM with every bundled package when installed %s", (way) => {
    const read = (file: string) => readFileSync(join(projectOf(way), "node_modules/onceward/dist", file), "utf8");
    const { bomFormat, components } = JSON.parse(read("sbom.cdx.json"));
    expect(bomFormat).toBe("CycloneDX");
    const listed = components.map(({ purl }: { purl: string }) => decodeURIComponent(purl));
    const notices = read("THIRD-PARTY.txt").matchAll(/(?:-{80}|these packages\.)\n\n(\S+) v?(\S+) \(/g);
    const bundled = [...notices].map(([, name, version]) => `pkg:npm/${name}@${version}`);
    expect(new Set(listed)).toEqual(new Set(bundled));
    for (const name of ["@grpc/grpc-js", "ioredis", "jose", "redlock", "preact", "uplot"] as const) {
      expect(listed).toContain(`pkg:npm/${name}@${manifest.devDependencies[name]}`);
    }
  });

  it("tells an older Node which one it needs, in one line, wherever it meets it", async () => {
    const installed = join(projectOf("from a tarball"), "node_modules/onceward");
    for (const program of ["src/onceward.js", "dist/onceward.mjs"].map((file) => join(installed, file))) {
      const { code, stdout, stderr } = await execute({ folder, node: oldNode }, "node", program, "serve");
      expect({ code, stdout, lines: stderr.split("\n") }).toEqual({
        ...{ code: 78, stdout: "" },
        lines: [`onceward cannot start: it needs Node ${OLDEST} or later, and this is Node ${TOO_OLD}`, ""],
      });
    }
  });

  it("says what is missing where only its dist/ was copied to, and serves there with a Redis", async () => {
    const copy = join(folder, "copy");
    cpSync(join(projectOf("from a tarball"), "node_modules/onceward/dist"), copy, { recursive: true });
    const program = join(copy, "onceward.mjs");
    const { code, stderr } = await execute({ folder: copy, node: OWN_NODE }, "node", program, "serve");
    expect(code).not.toBe(0);
    expect(stderr).toMatch(
      /^onceward cannot start: .*needs the package classic-level.* Install onceward with npm.*\n$/,
    );
    const env = { ONCEWARD_STORE: `redis+unix://${join(folder, "none.sock")}` };
    const sidecar = await startProcess(env, [process.execPath, program, "serve"]);
    expect(sidecar.ready.store).toBe("redis");
  });
});

describe("a checkout on a machine whose Node is old", () => {
  beforeAll(() => rmSync(join(checkout, "dist"), { recursive: true }));

  it("runs its sources by npx, which says nothing of its own, not even the first time", async () => {
    const env = { npm_config_cache: join(folder, "cache") };
    const ended = await execute({ folder: checkout, node: oldNode, env }, "npx", "onceward", "--version");
    expect(ended).toEqual({ code: 0, stdout: `${manifest.version}\n`, stderr: "" });
    expect(existsSync(join(checkout, "dist"))).toBe(false);
  });

  it("names the Node it needs when it is reached without its own", async () => {
    const ended = await execute({ folder: checkout, node: oldNode }, "node", "src/onceward.js", "--version");
    expect(ended).toMatchObject({ code: 78, stdout: "", stderr: expect.stringMatching(/^.* needs Node 24\.12 .*\n$/) });
  });
});

describe("the README, followed by a stranger", () => {
  it.each([
    ["serves from a project that has installed the package", serve, projectOf("from a tarball")],
    ["starts from a checkout", start, checkout],
  ])("%s", { timeout: PROGRAM_MS_MAX }, async (_what, line, where) => {
    const env = environmentOf({ folder: where, node: OWN_NODE });
    // In a session of its own, so that the signal reaches all that the shell has started, as Ctrl-C does.
    const sidecar = await startProcess(env, ["env", "--chdir", where, "setsid", "sh", "-c", line]);
    expect(sidecar.ready.store).toBe("embedded");
    process.kill(-sidecar.pid, "SIGINT");
    await sidecar.exited;
  });

  it("names scripts that there are", () => {
    const named = [...page("README.md").matchAll(/\bnpm (?:run )?(start|test[\w:]*|demo)\b/g)].map(
      ([, name = ""]) => name,
    );
    expect(Object.keys(manifest.scripts)).toEqual(expect.arrayContaining(named));
    expect(named).toEqual(expect.arrayContaining(["start", "test", "test:all"]));
  });
});
