/** What a command is given besides words: text or files for payloads and results. */
import { createReadStream } from "node:fs";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { RpcRequest } from "../../clients/typescript/src/index.ts";
import { decodeExactText, readErrorReason } from "../base/file-text.ts";
import { jsonMistake } from "../base/json-mistake.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { usageError } from "./exit.ts";
import { printable } from "./format.ts";

const STDIN = "-";

/** The bytes of a file, or of stdin for `-`; never more than fit into one message. */
export async function readInput(path: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of path === STDIN ? process.stdin : createReadStream(path)) {
      chunks.push(chunk);
      size += chunk.length;
      if (size > MESSAGE_BYTES_MAX) break;
    }
  } catch (error) {
    throw usageError(`cannot read ${printable(path)}: ${readErrorReason(error)}`, error);
  }
  if (size > MESSAGE_BYTES_MAX)
    throw usageError(`${printable(path)} is over ${MESSAGE_BYTES_MAX} bytes, too long for a call`);
  return Buffer.concat(chunks);
}

/** Reads input that has to be text, in UTF-8 or with a byte order mark. */
export async function readText(path: string): Promise<string> {
  const bytes = await readInput(path);
  try {
    return decodeExactText(bytes);
  } catch (error) {
    throw usageError(`cannot read ${nameOf(path)}: ${readErrorReason(error)}`, error);
  }
}

function nameOf(path: string): string {
  return path === STDIN ? "stdin" : printable(path);
}

/** Reads input that has to be JSON. */
export async function readJson(path: string): Promise<string> {
  const text = await readText(path);
  const name = nameOf(path);
  if (text.trim() === "") throw usageError(`${name} is empty: JSON was expected`);
  const mistake = jsonMistake(text);
  if (mistake !== undefined) throw usageError(`${name} is not valid JSON: ${mistake}`);
  return text;
}

export interface ResultOptions {
  readonly result?: string;
  readonly resultFile?: string;
  readonly contentType?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly reference?: string;
}

/** What to replay to later callers; none of it goes with the choice that keeps no result. */
export function withResult(command: Command, without: string): Command {
  const option = (flags: string, meaning: string) => new Option(flags, meaning).conflicts(without);
  return command
    .addOption(option("--result <text>", "result body replayed to later callers").conflicts("resultFile"))
    .addOption(option("--result-file <path>", "read the result from a file, - for stdin"))
    .addOption(option("--content-type <type>", "media type of the result"))
    .addOption(option("--metadata <name=value>", "metadata stored with the result; repeatable").argParser(parsePair))
    .addOption(option("--reference <url>", "location of a result that is too large to store"));
}

export async function resultOf(options: ResultOptions): Promise<RpcRequest<"AdminService/Resolve">["result"]> {
  const { result, resultFile, contentType = "", metadata = {}, reference = "" } = options;
  const body = resultFile === undefined ? Buffer.from(result ?? "") : await readInput(resultFile);
  return { body, contentType, metadata: { ...metadata }, reference };
}

export function parsePair(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const equals = text.indexOf("=");
  if (equals < 1) throw new InvalidArgumentError("It must be name=value.");
  return { ...before, [text.slice(0, equals)]: text.slice(equals + 1) };
}
