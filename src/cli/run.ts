import { Command, CommanderError } from "commander";
import { EXIT_CODE, type ExitCode } from "../base/exit-code.ts";
import { ignoreStderrErrors } from "../base/stderr.ts";
import { readVersion } from "../base/version.ts";
import { COMMANDS } from "./commands.ts";
import { CommandFailed, printError } from "./exit.ts";
import { printable } from "./format.ts";
import { endWhenNobodyReads } from "./process/stdout.ts";
import { textFor } from "./terminal.ts";

const ABOUT = `
Exit status:
  0   success
  1   negative outcome, such as not started, fenced or not found; see each command's --help
  2   usage error, or arguments or credentials that the sidecar rejects
  69  the sidecar or store did not respond in time
  70  internal error
  78  invalid configuration

Environment:
  ONCEWARD_ADDRESS             sidecar address, overridden by --address (default: 127.0.0.1:7600)
  ONCEWARD_TOKEN               bearer token
  ONCEWARD_TOKEN_FILE          file with the bearer token
  ONCEWARD_CALLER_CA           PEM file of the CAs to trust for an https:// address
  ONCEWARD_CALLER_CERTIFICATE  PEM file of the client certificate
  ONCEWARD_CALLER_PRIVATE_KEY  PEM file of its private key
  ONCEWARD_CALLER_PLAINTEXT    true allows a token without TLS to another host
  NO_COLOR                     disables colors, which are also off in a pipe
  ONCEWARD_*                   settings of the sidecar itself: see "onceward config"

Example:
  $ onceward serve &
  $ onceward begin payment-17 --operation charge`;

/** Runs one command line and sets the status of the process. Never rejects. */
export async function runCommandLine(given: readonly string[]): Promise<void> {
  endWhenNobodyReads();
  // An empty variable is one that is not set, as for the settings.
  if (process.env.ONCEWARD_ADDRESS?.trim() === "") delete process.env.ONCEWARD_ADDRESS;
  try {
    await (await program(given)).parseAsync(given, { from: "user" });
  } catch (error) {
    process.exitCode = report(error);
  }
  // After a success, a closed stderr remains an error, because `token` prints its secret there.
  if (process.exitCode) ignoreStderrErrors();
}

/** Only the command that is asked for is loaded: what `begin` needs does not slow down `--version`. */
export async function program(given: readonly string[]): Promise<Command> {
  const root = new Command("onceward")
    .description("Idempotency sidecar and client: deduplicates retried requests, webhooks and messages.")
    .usage("<command> [options]")
    .version(readVersion())
    // What stands behind a command is its own: a payload may read `-V`.
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      outputError: (text, write) =>
        write(textFor(process.stderr, withoutLogins(text).replace(/^error: /, "onceward: "))),
    })
    .showHelpAfterError("Add --help for usage.")
    .commandsGroup("Help:")
    .helpCommand(true)
    .addHelpText("after", ABOUT);
  const wanted = given[0] === "help" ? given[1] : given[0];
  for (const { name, group, summary, usageHint, load } of COMMANDS) {
    const command = name === wanted ? (await load())() : new Command(name);
    root.addCommand(command.copyInheritedSettings(root).summary(summary).helpGroup(group));
    if (usageHint !== undefined) command.showHelpAfterError(usageHint);
    for (const part of command.commands) part.copyInheritedSettings(root);
  }
  return root;
}

/** commander repeats an unknown option or a surplus argument, which may be a URL with a password. */
function withoutLogins(text: string): string {
  return text.replace(/:\/\/.*@/s, "://***@");
}

function report(error: unknown): ExitCode {
  // commander has said what is wrong itself.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_CODE.done : EXIT_CODE.usage;
  if (error instanceof CommandFailed) {
    for (const line of error.lines) printError(line);
    return error.exitCode;
  }
  printError(`internal error, please report it: ${printable(error instanceof Error ? error.message : String(error))}`);
  return EXIT_CODE.defect;
}
