import { program } from "../../src/cli/run.ts";

/** Parses the words after `onceward` without running the command. Rejects if a command or a value is invalid. */
export async function parseCommandLine(given: readonly string[]): Promise<{ operands: string[]; unknown: string[] }> {
  const words = [...given];
  let command = await program(words);
  while (command.commands.length > 0) {
    const name = words.shift();
    const found = command.commands.find((one) => one.name() === name);
    if (found === undefined) throw new Error(`there is no command ${name}`);
    command = found;
  }
  return command.parseOptions(words);
}
