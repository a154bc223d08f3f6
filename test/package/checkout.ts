/** A clone of this checkout as it is now, uncommitted changes included: tests build, pack and install from it. */
import { cpSync, existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../scripts/support/run.ts";
import { OWN_NODE, succeed } from "./stranger.ts";

/** Nobody's name and none of this machine's settings. */
const GIT = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];

/** Writes the clone into `folder`, committed, with what is installed here. */
export async function cloneTo(folder: string): Promise<void> {
  const here = { folder: ROOT, node: OWN_NODE };
  const listed = await succeed(here, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard");
  for (const file of listed.split("\0")) {
    if (file !== "" && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(folder, file));
  }
  const there = { ...here, folder };
  await succeed(there, "git", "init", "--quiet");
  await succeed(there, "git", "add", "--all");
  await succeed(there, "git", ...GIT, "commit", "--quiet", "--no-verify", "--message", "as it is now");
  const modules = join(ROOT, "node_modules");
  mkdirSync(join(folder, "node_modules"));
  // The other hidden folders are caches, in which concurrent tests create and delete files.
  const installed = readdirSync(modules).filter((name) => /^([^.]|\.bin$|\.package-lock\.json$)/.test(name));
  // Linked, since it has 600 MB. It is copied only if the file system allows no link.
  const copy = 'ln "$1" "$2/probe" && rm "$2/probe" && flags=-al || flags=-a; shift 2; cp "$flags" "$@"';
  const from = installed.map((name) => join(modules, name));
  await succeed(
    there,
    "sh",
    "-c",
    copy,
    "sh",
    join(modules, ".package-lock.json"),
    folder,
    ...from,
    join(folder, "node_modules"),
  );
}
