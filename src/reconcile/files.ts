/** Reads the files of an export, one after the other. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import stripAnsi from "strip-ansi";
import { CsvError, type CsvRow, type ReadOptions, readCsv } from "../csv/read.ts";

const ESC = "\x1b";
/** The start of anything but a whole color, or what `grep` and `tput` send with one. */
const OTHER_CODE = new RegExp(String.raw`${ESC}(?!\[[\d:;]*[mK]|\(B)`);

export interface ExportFile {
  readonly name: string;
  /** When it was last written, in milliseconds since 1970, if that is known. */
  readonly savedAt?: number | undefined;
  readonly bytes: () => AsyncIterable<Uint8Array>;
}

/**
 * Passes the header to `open`, and each further row to the function that `open` returns.
 * @returns the SHA-256 of the file
 * @throws {CsvError} which names the file
 */
export async function readFile(
  file: ExportFile,
  options: ReadOptions,
  open: (header: readonly string[]) => (row: CsvRow) => void,
): Promise<string> {
  const digest = sha256.create();
  async function* hashed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of file.bytes()) {
      digest.update(chunk);
      yield chunk;
    }
  }
  let add: ((row: CsvRow) => void) | undefined;
  try {
    for await (const rows of readCsv(hashed(), options)) {
      for (const row of rows) {
        rejectOtherCodes(row);
        if (add === undefined) add = open(row.cells.map((cell) => detached(stripAnsi(cell))));
        else add(row);
      }
    }
  } catch (error) {
    throw error instanceof CsvError ? new CsvError(`${file.name}: ${error.message}`, { cause: error }) : error;
  }
  return bytesToHex(digest.digest());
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
