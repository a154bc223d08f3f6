import { type Command, InvalidArgumentError } from "commander";
import { trimInput } from "../../../config/input-schema.ts";
import { UINT64_MAX } from "../../../domain/stream.ts";
import { printable } from "../../format.ts";
import { type ConnectionOptions, withAudit, withConnection, withNamespace } from "../../options.ts";
import { explainOutcome, headline, type OutcomeTexts } from "../../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../../output.ts";

export interface StreamOptions extends ConnectionOptions {
  readonly namespace: string;
}

/** Options of the commands that set where a stream stands. */
export interface MoveOptions extends StreamOptions {
  readonly expectedLast?: string;
  readonly to: string;
  readonly reason: string;
  readonly actor: string;
}

/** Highest place of a stream: there is always one above it. */
const PLACE_MAX = UINT64_MAX - 1n;

/** A place in a stream. */
export function parseSequence(text: string): string {
  return upTo(PLACE_MAX, text);
}

/** An epoch or a tiebreak. */
export function parseUint64(text: string): string {
  return upTo(UINT64_MAX, text);
}

/** It stays a decimal string: it does not fit a number. */
function upTo(max: bigint, given: string): string {
  const text = trimInput(given);
  if (/^\d{1,20}$/.test(text) && BigInt(text) <= max) return String(BigInt(text));
  throw new InvalidArgumentError(`It must be a whole number from 0 to ${max}.`);
}

export function withStream(command: Command): Command {
  return withConnection(withNamespace(command.argument("<stream>", "the stream's name")));
}

export function withMove(command: Command, toMeaning: string): Command {
  return withAudit(withStream(command))
    .option(
      "--expected-last <number>",
      "expected current position; omit if unknown or before sequence 0",
      parseSequence,
    )
    .requiredOption("--to <number>", toMeaning, parseSequence);
}

export function moveRequest(stream: string, { namespace, expectedLast, to, reason, actor }: MoveOptions) {
  return { namespace, stream, ...(expectedLast !== undefined && { expectedLast }), to, reason, actor };
}

export function streamFields(stream: string, { namespace }: StreamOptions, last: string | undefined): OutputField[] {
  return [
    ["stream", printable(stream)],
    ["namespace", printable(namespace)],
    last === undefined ? undefined : ["last", last],
  ];
}

/** Tells what became of a move, and the status to exit with. */
export function printMove<Outcome extends string>(
  stream: string,
  options: MoveOptions,
  response: { readonly outcome: Outcome; readonly last?: string },
  texts: OutcomeTexts<Outcome>,
) {
  const text = explainOutcome(texts, response.outcome);
  const fields = formatFields(streamFields(stream, options, response.last));
  printAnswer(response, options, () => `${headline(response.outcome, text)}\n${fields}`);
  return text.exit;
}
