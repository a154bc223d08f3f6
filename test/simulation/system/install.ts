/** Installs the sidecar and the four clients from this checkout into a project, and builds the workers. */
import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../scripts/support/run.ts";
import { execute } from "../../clients/go/go.ts";
import { build, QUICK_JVM, TARGET } from "../../clients/java/java.ts";
import { pythonWithTools } from "../../clients/python/python.ts";
import { cloneTo } from "../../package/checkout.ts";
import { OWN_NODE, succeed } from "../../package/stranger.ts";
import type { Client } from "./check.ts";
import type { Program } from "./member.ts";

export interface Installed {
  /** The path of the `onceward` command. */
  readonly onceward: string;
  readonly workers: Readonly<Record<Client, Program>>;
}

export async function install(folder: string): Promise<Installed> {
  const [checkout, project] = [join(folder, "onceward"), join(folder, "project")];
  for (const path of [checkout, project]) mkdirSync(path);
  await cloneTo(checkout);
  const [typescript, python, go, java] = await Promise.all([
    installPackages(project),
    installPython(project),
    buildGo(project),
    buildJava(project),
  ]);
  return { onceward: join(project, "node_modules/.bin/onceward"), workers: { typescript, python, go, java } };
}

async function installPackages(project: string): Promise<Program> {
  const npm = (...args: readonly string[]) => succeed({ folder: project, node: OWN_NODE }, "npm", ...args);
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  await npm("--prefix", "../onceward", "run", "release", "--", "sidecar", "typescript", `--out=${project}`);
  await npm("install", ...globSync("*.tgz", { cwd: project }).map((file) => `./${file}`));
  symlinkSync(join(ROOT, "node_modules/pg"), join(project, "node_modules/pg"));
  const source = readFileSync(join(import.meta.dirname, "worker.ts"), "utf8");
  writeFileSync(join(project, "worker.ts"), source.replace(/"[./]+clients\/typescript\/.*"/, '"@onceward/client"'));
  return { command: [process.execPath, join(project, "worker.ts")] };
}

async function installPython(project: string): Promise<Program> {
  const [python, packages] = [await pythonWithTools(), join(project, "python")];
  const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--target", packages, "../onceward/clients/python"];
  await succeed({ folder: project, node: OWN_NODE }, python, ...pip);
  return { command: [python, join(ROOT, "test/clients/python/ledger_worker.py")], env: { PYTHONPATH: packages } };
}

async function buildGo(project: string): Promise<Program> {
  const program = join(project, "go-worker");
  await execute({ folder: "test/clients/go" }, "go", "build", "-o", program, "./ledger");
  return { command: [program] };
}

async function buildJava(project: string): Promise<Program> {
  await build();
  for (const name of ["classes", "lib"]) cpSync(join(TARGET, name), join(project, name), { recursive: true });
  const classPath = ["classes", "lib/*"].map((name) => join(project, name)).join(":");
  return { command: ["java", ...QUICK_JVM, "-Xmx192m", "-cp", classPath, "io.github.onceward.test.LedgerWorker"] };
}
