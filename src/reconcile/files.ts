/** Reads the files of an export, one after the other. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import stripAnsi from "strip-ansi";
import { utcText } from "../base/clock.ts";
import type { ChosenLayout, Header, Layout } from "../csv/layout.ts";
import { CsvError, type CsvRow, type ReadOptions, readCsv } from "../csv/read.ts";
import { MARGIN_MS_DEFAULT, type Period } from "./period.ts";

const ESC = "\x1b";
/** The start of anything but a whole color, or what `grep` and `tput` send with one. */
const OTHER_CODE = new RegExp(String.raw`${ESC}(?!\[[\d:;]*[mK]|\(B)`);

export interface ExportFile extends ChosenLayout {
  readonly name: string;
  /** When it was last written, in milliseconds since 1970, if that is known. */
  readonly savedAt?: number | undefined;
  readonly bytes: () => AsyncIterable<Uint8Array>;
}

export interface ReadFile extends Layout {
  readonly sha256: string;
}

/**
 * Passes the header to `open`, and each further row to the function that `open` returns.
 * @param wanted the key column if it is known, or else what tells a key
 * @throws {CsvError} which names the file
 */
export async function readFile(
  file: ExportFile,
  wanted: Pick<ReadOptions, "column" | "isData">,
  open: (names: readonly string[], header: Header) => (row: CsvRow) => void,
): Promise<ReadFile> {
  const digest = sha256.create();
  async function* hashed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of file.bytes()) {
      digest.update(chunk);
      yield chunk;
    }
  }
  let add: ((row: CsvRow) => void) | undefined;
  let header: Header | undefined;
  try {
    for await (const rows of readCsv(hashed(), { ...file, ...wanted, onHeader: (found) => (header = found) })) {
      for (const row of rows) {
        rejectOtherCodes(row);
        if (add !== undefined) add(row);
        else if (header)
          add = open(
            row.cells.map((cell) => detached(stripAnsi(cell))),
            header,
          );
      }
    }
  } catch (error) {
    throw named(error, file, header);
  }
  const { headerRow, separator } = header as Header; // a file without one was rejected
  return { headerRow, separator, sha256: bytesToHex(digest.digest()) };
}

/** How {@link readFile} would read the file. It reads only the start. @throws {CsvError} */
export async function layoutOf(file: ExportFile, column: string | undefined): Promise<Layout> {
  let header: Header | undefined;
  const rows = readCsv(file.bytes(), { ...file, column, onHeader: (found) => (header = found) });
  await rows.next();
  await rows.return(undefined);
  const { headerRow, separator } = header as Header; // a file without one was rejected
  return { headerRow, separator };
}

/** When the newest file was saved, in milliseconds since 1970; infinite if that is not known. */
export function savedAtOf(files: readonly ExportFile[]): number {
  return Math.max(...files.map((file) => file.savedAt ?? Number.POSITIVE_INFINITY));
}

/** @throws {CsvError} if the period ends after the files were saved. */
export function checkCovers(files: readonly ExportFile[], period: Period): void {
  const savedAt = savedAtOf(files);
  if (period.to <= savedAt + MARGIN_MS_DEFAULT) return;
  const saved = `the export was saved at ${utcText(Math.floor(savedAt / 1000))}Z`;
  throw new CsvError(`${saved}, so it cannot cover a later time. End the period before that, or export again`);
}

/** A wrong layout can cause any error, so the message has it. */
function named(error: unknown, { name }: ExportFile, layout: Layout | undefined): unknown {
  if (!(error instanceof CsvError)) return error;
  const how = layout === undefined ? "" : ` (${layoutText(layout)})`;
  return new CsvError(`${name}: ${error.message}${how}`, { cause: error });
}

export function layoutText({ headerRow, separator }: Layout): string {
  return `header row ${headerRow}, separator ${separator}`;
}

/**
 * Only whole colors can be removed without changing a key. A separator splits `ESC[01;31m`, a cursor movement stands
 * for a space, and a link has text of its own.
 */
function rejectOtherCodes({ number, cells }: CsvRow): void {
  if (!cells.some((cell) => cell.includes(ESC) && OTHER_CODE.test(cell))) return;
  throw new CsvError(`row ${number} has terminal escape codes: save the file without them, as with --color=never`);
}

/** Copies a cell. The cell itself is a slice that would keep its whole piece of the file in memory. */
export function detached(cell: string): string {
  return JSON.parse(JSON.stringify(cell));
}
