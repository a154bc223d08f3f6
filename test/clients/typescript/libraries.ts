/** Installs a package such as libraries/ into the tests' cache. It is too large for the root `npm ci`. */
import { hash } from "node:crypto";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CACHE, makeOnce } from "../../../scripts/support/cache.ts";
import { ROOT, run } from "../../../scripts/support/run.ts";

const SOURCE = join(import.meta.dirname, "libraries");
const INSTALLED = ["package.json", "package-lock.json", "schema.prisma"];
const MINUTES_MAX = 10;
export const LIBRARIES_MS_MAX = 2 * MINUTES_MAX * 60_000;

/** No telemetry, update checks or downloads. Generating a Prisma client does not run the schema engine. */
export const OFFLINE = {
  CHECKPOINT_DISABLE: "1",
  PRISMA_HIDE_UPDATE_MESSAGE: "1",
  PRISMA_SCHEMA_ENGINE_BINARY: "/bin/false",
  NEXT_TELEMETRY_DISABLED: "1",
  NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
};

/** @throws with the output if the command fails. */
export function runIn(cwd: string, command: string, ...args: string[]): void {
  const { ok, output } = run(command, args, { cwd, env: OFFLINE, output: "pipe", minutesMax: MINUTES_MAX });
  if (!ok) throw new Error(`${command} ${args.join(" ")} failed:\n${output}`);
}

/** `generate` runs in the new installation. */
async function install(source: string, generate: (folder: string) => void): Promise<string> {
  const files = INSTALLED.filter((name) => existsSync(join(source, name)));
  const id = hash("sha256", files.map((name) => readFileSync(join(source, name), "utf8")).join());
  const folder = join(CACHE, `node-${id.slice(0, 16)}`);
  await makeOnce(folder, (fresh) => {
    for (const name of files) cpSync(join(source, name), join(fresh, name));
    runIn(fresh, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier");
    generate(fresh);
  });
  return folder;
}

function generatePrismaClients(folder: string): void {
  const schema = readFileSync(join(SOURCE, "schema.prisma"), "utf8");
  for (const provider of ["postgresql", "mysql"]) {
    writeFileSync(join(folder, "schema.prisma"), schema.replaceAll("postgresql", provider));
    runIn(folder, "node_modules/.bin/prisma", "generate", "--no-hints");
  }
}

/** A copy of libraries/ that can also import Prisma's clients, from its parent. */
export function openLibraries() {
  return openPackage(SOURCE, generatePrismaClients);
}

/** A copy of the package in `source` that can import its libraries, and a build of the client. */
export async function openPackage(source: string, generate: (folder: string) => void = () => {}) {
  const path = mkdtempSync(join(await install(source, generate), "run-"));
  cpSync(source, path, { recursive: true, filter: (file) => !INSTALLED.some((name) => file.endsWith(name)) });
  const client = join(path, "node_modules/@onceward/client");
  cpSync(join(ROOT, "clients/typescript/package.json"), join(client, "package.json"));
  runIn(ROOT, "tsc", "-p", "clients/typescript", "--noCheck", "--outDir", join(client, "dist"));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}
