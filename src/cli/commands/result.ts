import { Command, Option } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { bytesOf } from "../attempt/result.ts";
import { CommandFailed, withExitCode } from "../exit.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  withAddress,
  withAudit,
  withConnection,
  withExample,
} from "../options.ts";
import { formatFields, printAnswer } from "../output.ts";
import { recordFields } from "../record.ts";
import { withClient } from "../sidecar.ts";
import { bodyFor } from "../terminal.ts";

interface ResultOptions extends ConnectionOptions, AddressOptions {
  readonly reason: string;
  readonly actor: string;
  readonly raw?: true;
}

export function resultCommand(): Command {
  const command = withAudit(withAddress(new Command("result")))
    .description("Reads a record with its result, and notes that in the audit log.")
    .addOption(new Option("--raw", "print only the body: byte for byte in a file or pipe").conflicts("json"));
  withConnection(command).addHelpText("after", "\nExit status: 0 if the result is stored, 1 otherwise.");
  return withExample(command, 'onceward result payment-17 --operation charge --reason "ticket 4711" --raw').action(
    withExitCode(readResult),
  );
}

async function readResult(key: string, options: ResultOptions) {
  const request = { address: addressOf(key, options), reason: options.reason, actor: options.actor };
  const response = await withClient(options, (call) => call("AdminService/ReadResult", request));
  const { record } = response;
  if (options.raw) process.stdout.write(bodyFor(process.stdout, bytesOf(record?.result)));
  else if (record !== undefined || options.json) {
    printAnswer(response, options, () => formatFields(record ? recordFields(record, systemClock.now()) : []));
  }
  const missing = whyMissing(record);
  if (missing !== undefined) throw new CommandFailed(EXIT_CODE.no, [missing]);
  return EXIT_CODE.done;
}

function whyMissing(record: Messages["Record"] | undefined): string | undefined {
  if (record === undefined) return "there is no record at this address: look for it with onceward find";
  if (record.result === undefined) return "the record is unfinished, so it has no result";
  return record.resultOmitted
    ? "the result's body is not stored: it was too large, has expired or was erased"
    : undefined;
}
