import { open } from "node:fs/promises";
import { Command, InvalidArgumentError } from "commander";
import { tuneV8 } from "../../../app/v8-tuning.ts";
import { EXIT_CODE, type ExitCode } from "../../../base/exit-code.ts";
import { readErrorReason } from "../../../base/file-text.ts";
import type { DurationMs } from "../../../base/units.ts";
import { CsvError } from "../../../csv/read.ts";
import type { Seen } from "../../../reconcile/bulk.ts";
import {
  type ReconcileOptions,
  type Reconciliation,
  reconcile,
  resolutionOf,
  TOMBSTONE_MS_DEFAULT,
} from "../../../reconcile/reconcile.ts";
import { applyToAll, listSeen } from "../../bulk/steps.ts";
import { printError, usageError, withExitCode } from "../../exit.ts";
import { printable } from "../../format.ts";
import { type ConnectionOptions, tombstoneOption, withConnection, withExample, withNamespace } from "../../options.ts";
import { printAnswer } from "../../output.ts";
import { openProgressLine } from "../../progress.ts";
import { whoAmI } from "../../whoami.ts";
import { reportJson, reportText } from "./report.ts";

interface Options extends ConnectionOptions, ReconcileOptions {
  readonly namespace: string;
  readonly operation: string;
  readonly apply?: true;
  readonly reason?: string;
  readonly actor: string;
  readonly tombstoneRetention?: DurationMs;
}

const MIB = 1024 * 1024;
const FILE_BYTES_MAX = 1024 * MIB;
const HELP = `
--tombstone-retention defaults to 30 days or the namespace's, whichever is longer.

Exit status: 1 if a record is undecided or changed meanwhile, 2 if the file cannot be used, 0 otherwise.`;

export function reconcileCommand(): Command {
  const command = withNamespace(new Command("reconcile"))
    .description("Compares unknown records with a provider's CSV export. It changes nothing without --apply.")
    .argument("<file>", "the CSV file, - for stdin; up to 1 GiB")
    .requiredOption("-o, --operation <name>", "the operation whose unknown records are compared")
    .requiredOption("--key-column <name>", "the column with the record's key or its downstream key")
    .option("--where <column=value>", "use only rows with this value; repeatable", condition)
    .option("--part <name>", "the part in the downstream key, for an effect that calls several providers")
    .option("--result-column <name>", "store this cell as the result, a JSON string")
    .option("--apply", "resolve the unknown records that the file has as succeeded")
    .option("--reason <text>", "reason for the audit log; required with --apply")
    .option("--actor <name>", "operator name for the audit log", whoAmI())
    .addOption(tombstoneOption());
  withConnection(command).addHelpText("after", HELP);
  const example = "onceward reconcile payments.csv -o charge --key-column idempotency_key --where status=succeeded";
  return withExample(command, example).action(withExitCode(run));
}

function condition(text: string, before: readonly (readonly [string, string])[] = []) {
  const equals = text.indexOf("=");
  if (equals < 1) throw new InvalidArgumentError("It must be column=value.");
  return [...before, [text.slice(0, equals), text.slice(equals + 1)] as const];
}

async function run(path: string, options: Options): Promise<ExitCode> {
  const { apply, reason = "", actor, tombstoneRetention } = options;
  if (apply && reason.trim() === "") throw usageError("--reason is required with --apply");
  // By default V8 lets the garbage of a large file grow to 200 MB.
  tuneV8("embedded");
  const result = await compare(await listSeen(options), path, options);
  const tombstone = {
    tombstoneRetentionMs: tombstoneRetention ?? TOMBSTONE_MS_DEFAULT,
    tombstoneAtLeast: tombstoneRetention === undefined,
  };
  const applied =
    apply &&
    (await applyToAll(
      options,
      { kind: "reconcile", namespace: options.namespace, reason, actor, details: {} },
      result.found,
      (found) => ({ resolve: { ...resolutionOf(found, { reason, actor }), ...tombstone } }),
    ));
  printAnswer(reportJson(result, applied), options, () => reportText(result, applied));
  for (const warning of result.warnings) printError(`warning: ${printable(warning)}`);
  return applied?.exit || (result.undecided.length > 0 ? EXIT_CODE.no : EXIT_CODE.done);
}

async function compare(records: readonly Seen[], path: string, options: Options): Promise<Reconciliation> {
  const name = path === "-" ? "stdin" : printable(path);
  try {
    return await reconcile(records, chunksOf(path), options);
  } catch (error) {
    if (error instanceof CsvError) throw usageError(`${name}: ${printable(error.message)}`, error);
    const isSystemError = error instanceof Error && "syscall" in error;
    throw isSystemError ? usageError(`cannot read ${name}: ${readErrorReason(error)}`, error) : error;
  }
}

async function* chunksOf(path: string): AsyncGenerator<Uint8Array> {
  await using file = path === "-" ? undefined : await open(path);
  const size = (await file?.stat())?.size ?? 0;
  const tooLarge = new CsvError("the file is over 1 GiB: export a shorter period or fewer columns");
  if (size > FILE_BYTES_MAX) throw tooLarge;
  const progress = openProgressLine();
  let read = 0;
  try {
    for await (const chunk of file?.createReadStream({ autoClose: false }) ?? process.stdin) {
      read += chunk.length;
      if (read > FILE_BYTES_MAX) throw tooLarge;
      progress.show(() => `read ${Math.floor(read / MIB)}${size > 0 ? ` of ${Math.ceil(size / MIB)}` : ""} MiB`);
      yield chunk;
    }
  } finally {
    progress.clear();
  }
}
