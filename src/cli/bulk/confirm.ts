import { createInterface } from "node:readline";
import { usageError } from "../exit.ts";

/**
 * Asks on the terminal. Anything but yes, including Ctrl-C and Ctrl-D, is no.
 * @throws {CommandFailed} if there is no terminal.
 */
export async function confirm(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw usageError("nothing was changed: there is no terminal to confirm on, so pass --yes");
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    terminal.once("close", () => resolve("")).question(`${question} [y/N] `, resolve);
  });
  terminal.close();
  return /^y(es)?$/i.test(answer.trim());
}
