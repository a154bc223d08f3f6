import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { changedSince } from "../../scripts/support/changes.ts";

it("lists committed, staged, unstaged, new, renamed and deleted files, but no ignored one", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "onceward-changes-"));
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: "1" };
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const git = (...args: string[]) =>
    execFileSync("git", [...author, ...args], { cwd: folder.path, env, stdio: "pipe" });
  const write = (name: string, text = name) => writeFileSync(join(folder.path, name), text);
  git("init");
  write(".gitignore", "ignored");
  for (const name of ["committed", "staged", "unstaged", "old name", "deleted", "unchanged"]) write(name);
  git("add", ".");
  git("commit", "-m", "first");
  expect(changedSince("HEAD", folder.path)).toEqual([]);

  write("committed", "changed");
  git("commit", "-am", "second");
  for (const name of ["staged", "unstaged", "new größe", "ignored"]) write(name, "changed");
  git("add", "staged");
  git("mv", "old name", "renamed");
  rmSync(join(folder.path, "deleted"));
  expect(changedSince("HEAD~", folder.path)).toEqual([
    "committed",
    "deleted",
    "new größe",
    "old name",
    "renamed",
    "staged",
    "unstaged",
  ]);
  for (const unknown of ["HEAD~2", "committed", "--all", ""])
    expect(changedSince(unknown, folder.path)).toBeUndefined();
});
