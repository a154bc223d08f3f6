import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { withExitCode } from "../../exit.ts";
import { withExample } from "../../options.ts";
import { exitHelp, failure, type OutcomeTexts, success } from "../../outcome-text.ts";
import { withClient } from "../../sidecar.ts";
import { type MoveOptions, moveRequest, printMove, withMove } from "./options.ts";

const TEXTS = {
  SKIPPED: success("the stream continues after the skipped sequence numbers"),
  CONFLICT: failure("the stream is not at the expected position: check it again"),
  NOT_FOUND: failure("the stream does not exist: create it with reset"),
} satisfies OutcomeTexts<Messages["SkipResponse"]["outcome"]>;

export function skipCommand(): Command {
  const command = withMove(new Command("skip"), "last sequence number to skip").description(
    "Skips sequence numbers that will never be committed because they were never sent or failed permanently.",
  );
  command.addHelpText("after", exitHelp(TEXTS));
  const example = 'onceward sequence skip order-17 --expected-last 41 --to 42 --reason "event 42 was never sent"';
  return withExample(command, example).action(withExitCode(skip));
}

async function skip(stream: string, options: MoveOptions) {
  const response = await withClient(options, (call) => call("SequenceService/Skip", moveRequest(stream, options)));
  return printMove(stream, options, response, TEXTS);
}
