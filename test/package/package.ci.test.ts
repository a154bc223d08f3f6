import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { linesOf, page } from "../docs/followed.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { cloneTo } from "./checkout.ts";
import { installedCases } from "./installed.ts";
import { environmentOf, execute, nodeFolder, OWN_NODE, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const OLDEST = manifest.engines.node.replace(">=", "");
const TOO_OLD = "20.20.2";

const { path: folder, remove } = freshFolder();
/** Its name has characters that a URL would escape. */
const project = join(folder, "shop, für 100 %");
const checkout = join(folder, "onceward");
/** These commands expect the checkout beside the project. */
const [build = "", install = "", serve = ""] = linesOf(page("docs/reference/release-files.md"), "install");
let tarball = "";
let oldNode = "";

beforeAll(async () => {
  mkdirSync(checkout);
  await cloneTo(checkout);
  oldNode = await nodeFolder(TOO_OLD);
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), "{}");
  await succeed({ folder: project, node: OWN_NODE }, "sh", "-ec", `${build}\n${install}`);
  tarball = join(checkout, `release/onceward-${manifest.version}.tgz`);
}, PROGRAM_MS_MAX);
afterEach(() => killAll());
afterAll(remove, PROGRAM_MS_MAX);

describe("onceward, installed from a tarball", () => installedCases(project, "node_modules/.bin/onceward"));

describe("the package", () => {
  it("holds the program, its licences and its page, and nothing else", async () => {
    const files = (await succeed({ folder, node: OWN_NODE }, "tar", "--list", "--file", tarball)).trim().split("\n");
    const others = files.filter((file) => !/^package\/dist\/(?!compiled\/)/.test(file));
    expect(others.sort()).toEqual(
      ["LICENSE", "README.md", "package.json", "src/onceward.js"].map((file) => `package/${file}`),
    );
    expect(files).toContain("package/dist/THIRD-PARTY.txt");
  });

  it("depends only on the native library, because the others are bundled", () => {
    const { dependencies } = JSON.parse(readFileSync(join(project, "node_modules/onceward/package.json"), "utf8"));
    expect(dependencies).toEqual({ "classic-level": manifest.dependencies["classic-level"] });
  });

  it("contains the checkout's production dependencies, and no other library", async () => {
    const sbom = JSON.parse(readFileSync(join(project, "node_modules/onceward/dist/sbom.cdx.json"), "utf8"));
    const bundled: { name: string; "bom-ref": string }[] = sbom.components;
    const names = bundled.map(({ name }) => name);
    expect(Object.keys(manifest.dependencies).filter((name) => !names.includes(name))).toEqual(["classic-level"]);
    const onlyData = ["@octokit/webhooks-examples", "google-proto-files"];
    expect(Object.keys(manifest.devDependencies).filter((name) => names.includes(name))).toEqual(onlyData);
    const args = ["ls", "--omit=dev", "--all", "--package-lock-only", "--parseable", "--long"];
    const listed = await succeed({ folder: checkout, node: OWN_NODE }, "npm", ...args);
    const unlisted = bundled.filter((one) => !listed.includes(`:${one["bom-ref"]}\n`));
    expect(unlisted.map(({ name }) => name).sort()).toEqual([]);
  });

  it("tells an older Node which one it needs, in one line, wherever it meets it", async () => {
    const installed = join(project, "node_modules/onceward");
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
    cpSync(join(project, "node_modules/onceward/dist"), copy, { recursive: true });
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
    const env = { npm_config_cache: join(folder, "cache"), npm_config_update_notifier: "false" };
    const ended = await execute({ folder: checkout, node: oldNode, env }, "npx", "onceward", "--version");
    expect(ended).toEqual({ code: 0, stdout: `${manifest.version}\n`, stderr: "" });
    expect(existsSync(join(checkout, "dist"))).toBe(false);
  });

  it("runs its sources as `onceward` from any folder, after the command in install.md", async () => {
    const [path] = linesOf(page("docs/install.md"), "path");
    const ended = await execute({ folder: checkout, node: oldNode }, "sh", "-ec", `${path}; cd /; onceward --version`);
    expect(ended).toEqual({ code: 0, stdout: `${manifest.version}\n`, stderr: "" });
  });

  it("names the Node it needs when it is reached without its own", async () => {
    const ended = await execute({ folder: checkout, node: oldNode }, "node", "src/onceward.js", "--version");
    expect(ended).toMatchObject({ code: 78, stdout: "", stderr: expect.stringMatching(/^.* needs Node 26\.6 .*\n$/) });
  });
});

describe("the README, followed by a stranger", () => {
  it("serves from a project that has installed the package", async () => {
    const env = environmentOf({ folder: project, node: OWN_NODE });
    // In a session of its own, so that the signal reaches all that the shell has started, as Ctrl-C does.
    const sidecar = await startProcess(env, ["env", "--chdir", project, "setsid", "sh", "-c", serve]);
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
