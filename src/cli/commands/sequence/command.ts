import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { withExitCode } from "../../exit.ts";
import { withExample } from "../../options.ts";
import { exitHelp, failure, type OutcomeTexts, success } from "../../outcome-text.ts";
import { withClient } from "../../sidecar.ts";
import { sequenceGetCommand } from "./get.ts";
import { sequenceListCommand } from "./list.ts";
import { type MoveOptions, moveRequest, parseUint64, printMove, withMove } from "./options.ts";

export function sequenceCommand(): Command {
  const command = new Command("sequence")
    .description("Lists blocked streams, shows a stream's position, or moves it to unblock the stream.")
    .addCommand(sequenceListCommand().summary("list the blocked streams"))
    .addCommand(sequenceGetCommand().summary("show a stream's position"))
    .addCommand(skipCommand().summary("skip sequence numbers that will never be committed"))
    .addCommand(resetCommand().summary("move a stream's position forward or back"));
  return withExample(
    command,
    "onceward sequence get ship/order-17",
    'onceward sequence skip ship/order-17 --expected-last 41 --to 42 --reason "event 42 was never sent"',
  );
}

const RESET_TEXTS = {
  RESET: success("the stream is at the new position"),
  CONFLICT: failure("the stream is not at the expected position: check it, and pass it as --expected-last"),
} satisfies OutcomeTexts<Messages["ResetResponse"]["outcome"]>;

function resetCommand(): Command {
  const command = withMove(new Command("reset"), "new position; the stream continues after it").description(
    "Moves a stream forward or back, or creates an unknown stream. After moving back, events may run again.",
  );
  command.option("--epoch <number>", "producer epoch (default: the current epoch; 0 if unknown)", parseUint64);
  command.addHelpText("after", exitHelp(RESET_TEXTS));
  const example = 'onceward sequence reset ship/order-17 --to 41 --reason "the store was restored from a backup"';
  return withExample(command, example).action(withExitCode(reset));
}

async function reset(stream: string, options: MoveOptions & { readonly epoch?: string }) {
  const { epoch } = options;
  const request = { ...moveRequest(stream, options), ...(epoch !== undefined && { epoch }) };
  const response = await withClient(options, (call) => call("SequenceService/Reset", request));
  return printMove(stream, options, response, RESET_TEXTS);
}

const SKIP_TEXTS = {
  SKIPPED: success("the stream continues after the skipped sequence numbers"),
  CONFLICT: failure("the stream is not at the expected position: check it again"),
  NOT_FOUND: failure("the stream does not exist: create it with reset"),
} satisfies OutcomeTexts<Messages["SkipResponse"]["outcome"]>;

function skipCommand(): Command {
  const command = withMove(new Command("skip"), "last sequence number to skip").description(
    "Skips sequence numbers that will never be committed because they were never sent or failed permanently.",
  );
  command.addHelpText("after", exitHelp(SKIP_TEXTS));
  const example = 'onceward sequence skip ship/order-17 --expected-last 41 --to 42 --reason "event 42 was never sent"';
  return withExample(command, example).action(withExitCode(skip));
}

async function skip(stream: string, options: MoveOptions) {
  const response = await withClient(options, (call) => call("SequenceService/Skip", moveRequest(stream, options)));
  return printMove(stream, options, response, SKIP_TEXTS);
}
