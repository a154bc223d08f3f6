import { Command, Option } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { trimInput } from "../../config/input-schema.ts";
import { ConfigError, readSettings } from "../../config/load.ts";
import { parseStore } from "../../config/store-setting.ts";
import { suggestStore } from "../../config/suggest-store.ts";
import { newVolatileStore } from "../../config/unsafe-start.ts";
import { SourceStillDelivers } from "../../store/copy/merge/queues.ts";
import { CopyError, CopyInterrupted } from "../../store/copy/port.ts";
import { StoreOpenError } from "../../store/port.ts";
import { type CopyFlags, type CopySide, runCopy, sideName } from "../copy/run.ts";
import { stepsForServedSource } from "../copy/text.ts";
import { CommandFailed, usageError, withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { DEFAULT_ADDRESS, parseAddress, withExample } from "../options.ts";
import { whoAmI } from "../whoami.ts";

const DESCRIPTION =
  "Copies a store to an empty store or a new backup file, restores a backup, or merges either into a store in use. " +
  "Each side is written like ONCEWARD_STORE, or as file:<path>. To back up or merge into an embedded store that is " +
  "in use, write sidecar:<address>. An interrupted copy continues when the command is run again. Connects to other " +
  "stores directly, with the ONCEWARD_REDIS_* and ONCEWARD_POSTGRES_* settings.";

const HELP = `
Without --merge, the target must be empty: a store that a sidecar has used is rejected, even if it has no records. Keys
of other programs are ignored. The target gets format 2, or 3 if the source has it. A store that has been moved to
another one no longer serves, and cannot be backed up.

A backup is written to <path>.partial until it is complete, and never replaces an existing file. It is not compressed,
and only its owner can read it. Payloads are encrypted in it only if they are in the store. A restore writes nothing if
the file is truncated or corrupt. With --pause, it pauses the queues of every inbox source that has a backlog.

Other users can see a command line, so prefer ONCEWARD_REDIS_PASSWORD_FILE or ONCEWARD_POSTGRES_PASSWORD_FILE to a
password in a URL. Passwords are never printed or stored. sidecar: without an address uses ONCEWARD_ADDRESS.

Exit status: 1 if a side is rejected; 69 if a side stays unavailable; 78 if a setting is invalid or a store cannot be
opened.`;

export function copyCommand(): Command {
  const command = new Command("copy")
    .description(DESCRIPTION)
    .argument("<from>", "the source: a Redis or PostgreSQL in use, a stopped embedded store, a sidecar, or a backup")
    .argument("[to]", "the target; optional with --check")
    .addOption(
      new Option("--check", "only verify both sides, and estimate size and time").conflicts(["finish", "abort"]),
    )
    .addOption(
      new Option("--finish", "stop the source's sidecars, copy the rest and open the target").conflicts("abort"),
    )
    .addOption(new Option("--merge", "add what the target lacks, while its sidecars serve").conflicts("abort"))
    .option("--pause", "pause the target's inbox queues that get waiting events, until you resume them")
    .option("--abort", "cancel an unfinished copy and reopen the source")
    .option("--accept-lost-streams", "copy records that finished in format 1 although those with a stream are lost")
    .option("--actor <name>", "operator name for the audit log of a sidecar", whoAmI())
    .option("--json", "print one JSON object")
    .addHelpText("after", HELP);
  return withExample(
    command,
    "onceward copy redis://cache:6379 file:onceward.backup",
    "onceward copy sidecar:127.0.0.1:7600 file:onceward.backup",
    "onceward copy file:onceward.backup redis://cache:6379 --merge --pause",
    "onceward copy redis://cache:6379 redis-cluster://node-1:6379 --finish",
  ).action(withExitCode(copy));
}

async function copy(fromText: string, toText: string | undefined, flags: CopyFlags): Promise<ExitCode> {
  const from = parseSide(fromText, "<from>");
  const to = toText === undefined ? undefined : parseSide(toText, "<to>");
  if (to === undefined && (!flags.check || flags.merge)) throw usageError("missing required argument 'to'");
  if (to !== undefined && sideName(from) === sideName(to)) throw usageError("<from> and <to> are the same");
  if (to?.kind === "file" && from.kind === "file") throw usageError("one side must be a store: use cp to copy a file");
  if (to?.kind === "file" && (flags.finish || flags.abort)) {
    throw usageError("a backup takes one step and leaves the source unchanged: remove --finish or --abort");
  }
  if (to?.kind === "file" && flags.merge) throw usageError("--merge needs a store as <to>, not a file");
  if (to?.kind === "file" && flags.pause) throw usageError("--pause needs a store as <to>: pass it to the restore");
  if (from.kind === "sidecar" && (to?.kind !== "file" || flags.check)) {
    throw usageError("a sidecar as <from> can only be backed up: write file:<path> as <to>, without --check");
  }
  if (to?.kind === "sidecar" && !flags.merge) throw usageError("a sidecar as <to> is in use: add --merge");
  try {
    const { settings } = await readSettings(process.env);
    const volatile =
      to?.kind === "embedded" && !flags.abort ? newVolatileStore({ ...settings, store: to }, "<to>") : [];
    if (volatile.length > 0) throw new ConfigError(volatile);
    await runCopy({ from, to, flags, settings });
    return EXIT_CODE.done;
  } catch (error) {
    if (error instanceof ConfigError) throw new CommandFailed(EXIT_CODE.config, error.problems.map(printable), error);
    if (error instanceof StoreOpenError) throw new CommandFailed(EXIT_CODE.config, [printable(error.message)], error);
    if (!(error instanceof CopyError)) throw error;
    const exitCode = error instanceof CopyInterrupted ? EXIT_CODE.unavailable : EXIT_CODE.no;
    const steps = error instanceof SourceStillDelivers ? stepsForServedSource(error.queues) : [];
    throw new CommandFailed(exitCode, [printable(error.message), ...steps], error);
  }
}

/** Not a parser for commander, which would repeat the argument with its password. */
function parseSide(given: string, name: string): CopySide {
  const text = trimInput(given);
  if (/^file:/i.test(text)) {
    const path = text.replace(/^file:(\/\/(?=\/))?/i, "");
    if (path === "") throw usageError(`${name}: file: needs a path, such as file:onceward.backup`);
    return { kind: "file", path };
  }
  if (/^sidecar:/i.test(text)) return parseSidecar(text.replace(/^sidecar:(\/\/)?/i, ""), name);
  try {
    return parseStore(text, given);
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error);
    // A store as the target of a copy replaces the source, so the harmless reading of a bare path comes first.
    if (suggestStore(text) === `embedded:${text}`) {
      throw usageError(
        printable(`${name} needs a type: write file:${text} for a backup, or embedded:${text} for a store`),
      );
    }
    const orFile = text.includes("://") ? "" : "; for a backup, write file:<path>";
    throw usageError(printable(`${name}${problem.startsWith("must") ? "" : ":"} ${problem}${orFile}`));
  }
}

/** Without an address, it is the sidecar of every other command. */
function parseSidecar(address: string, name: string): CopySide {
  try {
    return { kind: "sidecar", address: parseAddress(address || process.env.ONCEWARD_ADDRESS || DEFAULT_ADDRESS) };
  } catch {
    throw usageError(
      `${name}: sidecar: needs host:port, https://host:port or unix:/path, such as sidecar:${DEFAULT_ADDRESS}`,
    );
  }
}
