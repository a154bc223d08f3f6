/** Generates docs/cli.md from the `--help` output of every command. */
import type { Command } from "commander";
import { COMMANDS } from "../src/cli/commands.ts";
import { program } from "../src/cli/run.ts";
import { whoAmI } from "../src/cli/whoami.ts";

const COLUMNS = 120;

const root = await program([]);
// A program loads only the command that it is called with.
const commands = await Promise.all(
  COMMANDS.map(async ({ name }) => (await program([name])).commands.filter((one) => one.name() === name)),
);

export function cliPage(): string {
  return [
    "# Command line\n",
    "Generated from `onceward --help` by `npm run generate`; do not edit.\n",
    helpOf(root),
    ...commands.flat().flatMap((command) => sectionsOf(command, [root.name()])),
  ].join("\n");
}

function sectionsOf(command: Command, parents: readonly string[]): string[] {
  const path = [...parents, command.name()];
  const heading = `${"#".repeat(path.length)} ${path.join(" ")}\n`;
  const visible = command.createHelp().visibleCommands(command);
  const subcommands = command.commands.filter((one) => visible.includes(one));
  return [heading, helpOf(command), ...subcommands.flatMap((one) => sectionsOf(one, path))];
}

/** The help as a code block that does not depend on the user, host or terminal. */
function helpOf(command: Command): string {
  for (const option of command.options) {
    if (option.defaultValue === whoAmI()) option.default(option.defaultValue, "user@host");
  }
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => parts.push(text), getOutHelpWidth: () => COLUMNS }).outputHelp();
  return `\`\`\`text\n${parts.join("").trimEnd()}\n\`\`\`\n`;
}
