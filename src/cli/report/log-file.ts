/** Reads a log of observe mode, of any length, and says plainly what is wrong with it. */
import { createReadStream, statSync } from "node:fs";
import { readErrorReason, streamDecoder } from "../../base/file-text.ts";
import {
  isReadable,
  type LogHeader,
  type Observation,
  parseHeader,
  parseObservation,
} from "../../domain/observation/observation.ts";
import { printable } from "../format.ts";

const STDIN = "-";
/** Bytes that are read at once. A few thousand requests are then handled without waiting. */
const CHUNK_BYTES = 1024 * 1024;
/** Longest line that is looked at, characters. What has a longer one is no log. */
const LINE_LENGTH_MAX = 64 * 1024;
/** How files begin that programs have compressed, and what reads them. */
const COMPRESSED: readonly (readonly [start: string, by: string, read: string])[] = [
  ["1f8b", "gzip", "zcat"],
  ["28b52ffd", "zstd", "zstdcat"],
  ["fd377a58", "xz", "xzcat"],
  ["425a68", "bzip2", "bzcat"],
];

/** A log that cannot be read. The message begins with its name. */
export class LogProblem extends Error {}

/** A log whose first line was good. Its observations come in about the order in which they ended. */
export interface LogFile {
  readonly name: string;
  /** Copies of one log have the same. */
  readonly id: string;
  /** Lines that are no observation. */
  readonly unreadable: () => number;
  /** True if the last line has no end: its writer was stopped, or is writing it. */
  readonly isCut: () => boolean;
  readonly observations: AsyncGenerator<readonly Observation[]>;
}

/** Identifies a file whatever its name; undefined for stdin. */
export function fileIdentity(path: string): string | undefined {
  const status = path === STDIN ? undefined : statSync(path, { throwIfNoEntry: false });
  return status && `${status.dev}:${status.ino}`;
}

/** The bytes of a file; 0 if it is not known. */
export function fileSize(path: string): number {
  return path === STDIN ? 0 : (statSync(path, { throwIfNoEntry: false })?.size ?? 0);
}

/**
 * Opens a log, `-` for stdin. `onRead` is told of bytes as they are read.
 * @throws {LogProblem} if it is none.
 */
export async function openLogFile(path: string, onRead: (bytes: number) => void): Promise<LogFile> {
  const name = path === STDIN ? "stdin" : printable(path);
  const state = { unreadable: 0, isCut: false };
  const batches = linesOf(path, (bytes, isFirst) => {
    if (isFirst) refuseCompressed(name, path, bytes);
    onRead(bytes.length);
  });
  let first: LineBatch | undefined;
  try {
    first = (await batches.next()).value ?? undefined;
  } catch (error) {
    if (error instanceof LogProblem) throw error;
    throw new LogProblem(`cannot read ${name}: ${readErrorReason(error)}`, { cause: error });
  }
  const header = headerOf(name, first);
  return {
    name,
    id: header.id,
    unreadable: () => state.unreadable,
    isCut: () => state.isCut,
    observations: observationsOf(first, batches, state),
  };
}

function refuseCompressed(name: string, path: string, bytes: Buffer): void {
  const start = bytes.toString("hex", 0, 4);
  const found = COMPRESSED.find(([known]) => start.startsWith(known));
  if (found === undefined) return;
  const [, by, read] = found;
  throw new LogProblem(`${name} is compressed with ${by}: ${read} ${path === STDIN ? "…" : name} | onceward report -`);
}

function headerOf(name: string, first: LineBatch | undefined): LogHeader {
  if (first === undefined) throw new LogProblem(`${name} is empty: no request was recorded, or this is the wrong file`);
  const header = parseHeader(first.lines[0] ?? "");
  if (header === undefined) {
    throw new LogProblem(`${name} is not an observation log: pass the file set in ONCEWARD_HTTP_OBSERVATIONS`);
  }
  if (!isReadable(header)) {
    throw new LogProblem(`${name} was written by a later version of onceward: read it with that version`);
  }
  return header;
}

interface LineBatch {
  readonly lines: readonly string[];
  /** True for what follows the last line break. */
  readonly isCut: boolean;
}

async function* observationsOf(
  first: LineBatch | undefined,
  others: AsyncIterable<LineBatch>,
  state: { unreadable: number; isCut: boolean },
): AsyncGenerator<readonly Observation[]> {
  const parse = ({ lines, isCut }: LineBatch) => {
    const observations: Observation[] = [];
    for (const line of lines) {
      const observation = parseObservation(line);
      if (observation !== undefined) observations.push(observation);
      else if (isCut) state.isCut = true;
      // A log that was put together from several has their first lines in it.
      else if (parseHeader(line) === undefined) state.unreadable++;
    }
    return observations;
  };
  if (first !== undefined) yield parse(first);
  for await (const batch of others) yield parse(batch);
}

async function* linesOf(
  path: string,
  onRead: (bytes: Buffer, isFirst: boolean) => void,
): AsyncGenerator<LineBatch, undefined> {
  const chunks: AsyncIterable<Buffer> =
    path === STDIN ? process.stdin : createReadStream(path, { highWaterMark: CHUNK_BYTES });
  let rest = "";
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  for await (const chunk of chunks) {
    onRead(chunk, decoder === undefined);
    // Windows PowerShell saves redirected output, such as that of kubectl exec, as UTF-16.
    decoder ??= streamDecoder(chunk);
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = (lines.pop() ?? "").slice(0, LINE_LENGTH_MAX);
    if (lines.length > 0) yield { lines, isCut: false };
    else if (rest.length === LINE_LENGTH_MAX) break;
  }
  if (rest !== "") yield { lines: [rest], isCut: true };
  return undefined;
}
