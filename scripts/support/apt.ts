/** Programs of the system: whether they are there, and how they are got from Debian where they are missing. */
import { accessSync, constants, lstatSync, mkdirSync, readlinkSync, rmSync, statSync, symlinkSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { CACHE } from "./cache.ts";
import { ROOT, run } from "./run.ts";

/** Where npm looks for programs first. */
export const BIN = join(ROOT, "node_modules", ".bin");
const APT_MINUTES_MAX = 5;
const OWN_STATE = join(CACHE, "apt");

export function pathFolders(): string[] {
  return (process.env.PATH ?? "").split(delimiter).map((folder) => resolve(folder));
}

/** Whether the path leads to an executable file. */
export function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Undefined where there is none; what an earlier run linked into {@link BIN} does not count. */
export function onPath(name: string): string | undefined {
  const folders = pathFolders().filter((folder) => folder !== BIN);
  return folders.map((folder) => join(folder, name)).find(isProgram);
}

/** Makes a program one that npm scripts, and tests, find by this name. */
export function linkTool(name: string, file: string): void {
  const link = join(BIN, name);
  // A benchmark's test links Redis again while other tests start it.
  if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() && readlinkSync(link) === file) return;
  rmSync(link, { force: true });
  symlinkSync(file, link);
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

export function canInstall(): boolean {
  return isRoot() && onPath("apt-get") !== undefined;
}

function apt(args: readonly string[], cwd: string): boolean {
  if (onPath("apt-get") === undefined) return false;
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  const waitForLock = ["-o", "DPkg::Lock::Timeout=120"];
  return run("apt-get", [...waitForLock, ...args], { output: "inherit", minutesMax: APT_MINUTES_MAX, env, cwd }).ok;
}

/** Retried after `update`: a fresh container has no package lists, and old ones name files that are gone. */
export function install(...packages: readonly string[]): boolean {
  const args = ["install", "--yes", "--no-install-recommends", ...packages];
  return apt(args, ROOT) || (apt(["update"], ROOT) && apt(args, ROOT));
}

/** Downloads a package into a folder. Needs no root: if the system's package lists fail, it fetches its own. */
export function download(name: string, folder: string): boolean {
  const args = ["-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache=", "download", name];
  if (apt(args, folder)) return true;
  mkdirSync(join(OWN_STATE, "lists", "partial"), { recursive: true });
  const own = ["-o", `Dir::State::Lists=${join(OWN_STATE, "lists")}`, "-o", `Dir::Cache=${OWN_STATE}`];
  return apt([...own, "update"], folder) && apt([...own, ...args], folder);
}
