import { cpSync } from "node:fs";
import { join } from "node:path";
import { execute, ROOT } from "./go.ts";

/** Commits the working copy's Go modules to a new repository in `folder`, and returns its git URL. */
export async function publish(folder: string): Promise<string> {
  const origin = join(folder, "origin");
  for (const part of ["clients/go", "gen/go"]) cpSync(join(ROOT, part), join(origin, part), { recursive: true });
  const commit = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m modules";
  await execute({ folder: origin }, "sh", "-ec", `git init; git add .; ${commit}`);
  return `file://${origin}`;
}
