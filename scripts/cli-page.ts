/** Generates docs/reference/cli.md from the `--help` output of every command. */
import type { Command, Option } from "commander";
import { COMMANDS } from "../src/cli/commands.ts";
import { program } from "../src/cli/run.ts";
import { whoAmI } from "../src/cli/whoami.ts";

const COLUMNS = 120;

/** The page lists these once. A command that defines one differently shows its own definition. */
const COMMON_FLAGS = ["--namespace", "--actor", "--address", "--timeout", "--json"];

const root = await program([]);
// A program loads only the command that it is called with.
const commands = await Promise.all(
  COMMANDS.map(async ({ name }) => (await program([name])).commands.filter((one) => one.name() === name)),
);

const everyOption = commands.flat().flatMap(optionsOf);
for (const option of everyOption) {
  if (option.defaultValue === whoAmI()) option.default(option.defaultValue, "user@host");
}
const help = root.createHelp();
help.prepareContext({ helpWidth: COLUMNS });
const common = COMMON_FLAGS.map(usualDefinition);

export function cliPage(): string {
  const width = Math.max(...common.map(({ flags }) => flags.length));
  const rows = common.map((option) => help.formatItem(option.flags, width, help.optionDescription(option), help));
  return [
    "# Command line\n",
    "Generated from `onceward --help` by `npm run generate`; do not edit.\n",
    codeBlock(helpOf(root)),
    "## Common options\n",
    "Every command has `-h, --help`. Each section below names the common options that its command accepts.\n",
    codeBlock(rows.join("\n")),
    ...commands.flat().flatMap((command) => sectionsOf(command, [root.name()])),
  ].join("\n");
}

function optionsOf(command: Command): Option[] {
  return [...command.options, ...command.commands.flatMap(optionsOf)];
}

function definitionOf(option: Option): string {
  return `${option.flags} ${help.optionDescription(option)}`;
}

/** The definition of a flag that most commands share. */
function usualDefinition(flag: string): Option {
  const named = everyOption.filter(({ long }) => long === flag);
  const [usual] = [...Map.groupBy(named, definitionOf).values()].sort((a, b) => b.length - a.length)[0] ?? [];
  if (usual === undefined) throw new Error(`no command has ${flag}: remove it from COMMON_FLAGS`);
  return usual;
}

function isCommon(option: Option): boolean {
  return common.some((one) => definitionOf(one) === definitionOf(option));
}

function sectionsOf(command: Command, parents: readonly string[]): string[] {
  const path = [...parents, command.name()];
  const heading = `${"#".repeat(path.length)} ${path.join(" ")}\n`;
  const visible = command.createHelp().visibleCommands(command);
  const subcommands = command.commands.filter((one) => visible.includes(one));
  const options = help.visibleOptions(command).filter(({ long }) => long !== "--help");
  const own = options.filter((option) => !isCommon(option));
  const shared = options.filter(isCommon).map(({ long }) => `\`${long}\``);
  command.configureHelp({ ...command.configureHelp(), visibleOptions: () => own });
  return [
    heading,
    codeBlock(helpOf(command)),
    ...(shared.length === 0 ? [] : [`[Common options](#common-options): ${shared.join(", ")}\n`]),
    ...subcommands.flatMap((one) => sectionsOf(one, path)),
  ];
}

/** The help, independent of the terminal's width. */
function helpOf(command: Command): string {
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => parts.push(text), getOutHelpWidth: () => COLUMNS }).outputHelp();
  return parts.join("").trimEnd();
}

function codeBlock(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\`\n`;
}
