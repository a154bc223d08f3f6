/** The files that `onceward reconcile` reads, with a progress line. */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { readErrorReason } from "../../../base/file-text.ts";
import { CsvError } from "../../../csv/read.ts";
import type { Separator } from "../../../csv/separators.ts";
import type { ExportFile } from "../../../reconcile/files.ts";
import { type CommandFailed, usageError } from "../../exit.ts";
import { printable } from "../../format.ts";
import type { ConnectionOptions } from "../../options.ts";
import { openProgressLine } from "../../progress.ts";
import { type CallSidecar, withClient } from "../../sidecar.ts";

const MIB = 1024 * 1024;
const FILE_BYTES_MAX = 1024 * MIB;

/** Each list has one value for all files, or one for each. */
export interface LayoutOptions {
  readonly headerRow?: readonly number[];
  readonly separator?: readonly Separator[];
}

/** Checks all files before the first is read. @throws {CommandFailed} */
export function exportFiles(
  paths: readonly string[],
  { headerRow = [], separator = [] }: LayoutOptions,
): Promise<ExportFile[]> {
  if (paths.indexOf("-") !== paths.lastIndexOf("-")) throw usageError("stdin can be read only once: pass - once");
  for (const [option, { length }] of Object.entries({ "--header-row": headerRow, "--separator": separator })) {
    if (length > 1 && length !== paths.length) throw usageError(`pass ${option} once, or once for each file`);
  }
  return Promise.all(
    paths.map(async (path, at): Promise<ExportFile> => {
      const layout = { headerRow: headerRow[at] ?? headerRow[0], separator: separator[at] ?? separator[0] };
      if (path === "-") return { name: "stdin", ...layout, bytes: () => chunksOf("stdin", process.stdin, 0) };
      const found = await stat(path).catch((error: unknown) => Promise.reject(unreadable(path, error)));
      if (found.size > FILE_BYTES_MAX) throw tooLarge(path);
      const savedAt = found.isFile() ? found.mtimeMs : undefined;
      return { name: path, ...layout, savedAt, bytes: () => chunksOf(path, createReadStream(path), found.size) };
    }),
  );
}

/** Runs a comparison, which reads the files and calls the sidecar. @throws {CommandFailed} */
export async function withProgress<Result>(
  options: ConnectionOptions,
  compare: (call: CallSidecar, onProgress: (text: string) => void) => Promise<Result>,
): Promise<Result> {
  const progress = openProgressLine();
  try {
    return await withClient(options, (call) => compare(call, (text) => progress.show(() => text)));
  } catch (error) {
    throw error instanceof CsvError ? usageError(printable(error.message), error) : error;
  } finally {
    progress.clear();
  }
}

/** @param size in bytes; 0 = unknown */
async function* chunksOf(name: string, stream: AsyncIterable<Uint8Array>, size: number): AsyncGenerator<Uint8Array> {
  const progress = openProgressLine();
  const total = size > 0 ? ` of ${Math.ceil(size / MIB)}` : "";
  let read = 0;
  try {
    for await (const chunk of stream) {
      read += chunk.length;
      if (read > FILE_BYTES_MAX) throw tooLarge(name);
      progress.show(() => `${printable(name)}: read ${Math.floor(read / MIB)}${total} MiB`);
      yield chunk;
    }
  } catch (error) {
    throw error instanceof Error && "syscall" in error ? unreadable(name, error) : error;
  } finally {
    progress.clear();
  }
}

function unreadable(name: string, error: unknown): CommandFailed {
  return usageError(`cannot read ${printable(name)}: ${readErrorReason(error)}`, error);
}

function tooLarge(name: string): CommandFailed {
  return usageError(`${printable(name)}: the file is over 1 GiB: export a shorter period or fewer columns`);
}
