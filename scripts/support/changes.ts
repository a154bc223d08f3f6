/** Asks git what has changed, for `npm run test:all -- --since=COMMIT`. */
import { execFileSync } from "node:child_process";
import { ROOT, run } from "./run.ts";

function gitPaths(checkout: string, command: string, ...args: readonly string[]): string[] {
  const options = { cwd: checkout, encoding: "utf8", maxBuffer: Number.POSITIVE_INFINITY } as const;
  return execFileSync("git", [command, "-z", ...args], options).match(/[^\0]+/g) ?? [];
}

/**
 * The paths that differ from a commit, including uncommitted, new and deleted files, and both names of a renamed file.
 * Undefined if git does not know the commit.
 */
export function changedSince(commit: string, checkout = ROOT): string[] | undefined {
  const lookUp = ["rev-parse", "--quiet", "--verify", "--end-of-options", `${commit}^{commit}`];
  if (!run("git", lookUp, { cwd: checkout, output: "pipe", minutesMax: 1 }).ok) return undefined;
  const tracked = gitPaths(checkout, "diff", "--name-only", "--no-renames", commit, "--");
  const untracked = gitPaths(checkout, "ls-files", "--others", "--exclude-standard");
  return [...new Set([...tracked, ...untracked])].sort();
}
