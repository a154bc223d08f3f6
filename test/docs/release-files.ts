import { blocksOf, page } from "./followed.ts";

/** The command in docs/reference/release-files.md that installs this file of a release. */
export function releaseCommand(file: string): string {
  const command = blocksOf(page("docs/reference/release-files.md"), "release").find((lines) => lines.includes(file));
  if (command === undefined) throw new Error(`docs/reference/release-files.md does not show how to install ${file}`);
  return command;
}
