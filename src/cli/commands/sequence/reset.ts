import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { withExitCode } from "../../exit.ts";
import { withExample } from "../../options.ts";
import { exitHelp, failure, type OutcomeTexts, success } from "../../outcome-text.ts";
import { withClient } from "../../sidecar.ts";
import { type MoveOptions, moveRequest, parseUint64, printMove, withMove } from "./options.ts";

const TEXTS = {
  RESET: success("the stream is at the new position"),
  CONFLICT: failure("the stream is not at the expected position: check it again"),
} satisfies OutcomeTexts<Messages["ResetResponse"]["outcome"]>;

export function resetCommand(): Command {
  const command = withMove(new Command("reset"), "new position; the stream continues after it").description(
    "Moves a stream forward or back, or creates an unknown stream. After moving back, events may run again.",
  );
  command.option("--epoch <number>", "producer epoch (default: the current epoch; 0 if unknown)", parseUint64);
  command.addHelpText("after", exitHelp(TEXTS));
  const example = 'onceward sequence reset order-17 --to 41 --reason "the store was restored from a backup"';
  return withExample(command, example).action(withExitCode(reset));
}

async function reset(stream: string, options: MoveOptions & { readonly epoch?: string }) {
  const { epoch } = options;
  const request = { ...moveRequest(stream, options), ...(epoch !== undefined && { epoch }) };
  const response = await withClient(options, (call) => call("SequenceService/Reset", request));
  return printMove(stream, options, response, TEXTS);
}
