import { Command, type ParseOptionsResult } from "commander";
import { usageError } from "./exit.ts";

const DASHES = "--";

/**
 * A command line that is `<key> [options] -- <command> [argument...]`. Whatever stands behind the dashes is the
 * command's; and a key that comes first is a key, although it may begin with a dash, as random ones do.
 */
export class KeyAndCommand extends Command {
  override parseOptions(given: string[]): ParseOptionsResult {
    const at = given.indexOf(DASHES);
    if (at < 0) return super.parseOptions(given);
    const [before, command] = [given.slice(0, at), given.slice(at + 1)];
    const isKey = before[0]?.startsWith("-") === true && !this.#isOption(before[0]);
    const [key, options] = isKey ? [before.slice(0, 1), before.slice(1)] : [[], before];
    // Behind dashes commander takes everything as it is. Ours go along, so that a missing key is noticed.
    return super.parseOptions([...options, DASHES, ...key, DASHES, ...command]);
  }

  #isOption(word: string): boolean {
    const [flag] = word.split("=", 1);
    return this.options.some(({ short, long }) => flag === long || word === short);
  }
}

/**
 * The command, from what commander takes for the words behind the key. `run $KEY -- pay 100` with an empty KEY must not
 * run `100` under the key `pay`.
 */
export function commandOf(key: string, [dashes, ...command]: readonly string[]): readonly string[] {
  if (key === DASHES) throw usageError("missing key: pass it before --");
  if (dashes !== DASHES) throw usageError("pass one key, then --, then the command: onceward run <key> -- <command>");
  if (command.length === 0 || command[0] === "") throw usageError("missing command: pass it after --");
  return command;
}
