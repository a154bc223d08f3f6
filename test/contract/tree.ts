import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { LATEST_RELEASE } from "./releases.ts";

/** Today's tree. */
export const ROOT = fileURLToPath(new URL("../../", import.meta.url));
/** What the release's sidecar, clients, test programs and charts need. */
const PARTS = "src proto gen test clients examples scripts charts package.json tsconfig.json".split(" ");
/** Git ignores this folder. The tree keeps its path, so Node's and Go's compile caches work for it. */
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
 * The sources of the latest release from git's history, to be run with today's dependencies. All tests share them, so
 * do not change them. Undefined only where the commit is missing, as in a shallow clone; any other failure throws.
 */
export function treeOf({ commit }: typeof LATEST_RELEASE): { readonly path: string } | undefined {
  const hash = findCommit(commit);
  if (hash === undefined) return undefined;
  const path = join(TREES, hash.slice(0, 12));
  if (!existsSync(path)) unpack(hash, path);
  return { path };
}

/** A path in the latest release's sources. Throws if its commit is missing. */
export function releasedPath(path = ""): string {
  const tree = treeOf(LATEST_RELEASE);
  if (tree === undefined) throw new Error("the commit of the latest release is missing: run git fetch --unshallow");
  return join(tree.path, path);
}

/** The latest release's TypeScript client. Today's client rejects that release's sidecar. */
export function releasedClient(): Promise<typeof import("../../clients/typescript/src/index.ts")> {
  return import(releasedPath("clients/typescript/src/index.ts"));
}

// scripts/verify.ts runs this file before the tests start.
if (import.meta.main) treeOf(LATEST_RELEASE);
