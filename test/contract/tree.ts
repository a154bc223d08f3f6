import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { LATEST_RELEASE } from "./releases.ts";

/** Today's tree. */
export const ROOT = fileURLToPath(new URL("../../", import.meta.url));
/** What a build needs to serve a store from its sources, and its charts. */
const PARTS = ["src", "proto", "test", "clients", "examples", "scripts", "charts", "package.json", "tsconfig.json"];
/** Git ignores this folder. The trees keep their paths, so Node's and Go's compile caches work for them. */
const TREES = join(ROOT, ".released");

/** The commit's full hash. Undefined if the checkout has no history, or not that part of it. */
function findCommit(commit: string): string | undefined {
  if (!existsSync(join(ROOT, ".git"))) return undefined;
  const args = ["rev-parse", "--quiet", "--verify", `${commit}^{commit}`];
  const { status, stdout, stderr, error } = spawnSync("git", args, { cwd: ROOT, encoding: "utf8" });
  if (status !== 0 && status !== 1) throw new Error(`git cannot look up ${commit}: ${error?.message ?? stderr}`);
  return status === 0 ? stdout.trim() : undefined;
}

function unpack(hash: string, path: string): void {
  mkdirSync(TREES, { recursive: true });
  const fresh = mkdtempSync(`${path}-`);
  try {
    const archive = join(fresh, "released.tar");
    execFileSync("git", ["archive", "-o", archive, hash, ...PARTS], { cwd: ROOT });
    execFileSync("tar", ["-xf", archive, "-C", fresh]);
    rmSync(archive);
    symlinkSync("../../node_modules", join(fresh, "node_modules"));
    renameSync(fresh, path);
  } catch (error) {
    // Another process may have been faster.
    if (!existsSync(path)) throw error;
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
}

/**
 * The sources of a release, to be run with today's dependencies: from git's history, or from the folder that
 * `ONCEWARD_RELEASED` names. All tests share them, so do not change them. Undefined only where the commit is missing,
 * as in a shallow clone; any other failure throws.
 */
export function treeOf({ commit }: { readonly commit: string }): { readonly path: string } | undefined {
  const given = process.env.ONCEWARD_RELEASED;
  if (given !== undefined) return { path: given };
  const hash = findCommit(commit);
  if (hash === undefined) return undefined;
  const path = join(TREES, hash);
  if (!existsSync(path)) unpack(hash, path);
  return { path };
}

/** A page of the manual at that commit, which must exist. The trees have no `docs/`. */
export function pageAt(commit: string, path: string): string {
  return execFileSync("git", ["show", `${commit}:${path}`], { cwd: ROOT, encoding: "utf8" });
}

// scripts/verify.ts runs this file before the tests start.
if (import.meta.main) treeOf(LATEST_RELEASE);
