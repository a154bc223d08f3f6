/** Reads the files of an export, one after the other. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { CsvError, type CsvRow, readCsv } from "../csv/read.ts";
import { hasCodes, rejoined, withoutCodes } from "./terminal-codes.ts";

export interface ExportFile {
  readonly name: string;
  /** When it was last written, in milliseconds since 1970, if that is known. */
  readonly savedAt?: number | undefined;
  readonly bytes: () => AsyncIterable<Uint8Array>;
}

/**
 * Passes the header to `open`, and each further row to the function that `open` returns.
 * @param column a column of the header; without one, the header is the widest of the first rows
 * @returns the SHA-256 of the file
 * @throws {CsvError} which names the file
 */
export async function readFile(
  file: ExportFile,
  column: string | undefined,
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
    for await (const rows of readCsv(hashed(), column)) {
      for (const row of rows) {
        if (add === undefined) add = open(rejoined(row.cells).map(withoutCodes).map(detached));
        else add(hasCodes(row.cells) ? { ...row, cells: rejoined(row.cells) } : row);
      }
    }
  } catch (error) {
    throw error instanceof CsvError ? new CsvError(`${file.name}: ${error.message}`, { cause: error }) : error;
  }
  return bytesToHex(digest.digest());
}

/** Copies a cell. The cell itself is a slice that would keep its whole piece of the file in memory. */
export function detached(cell: string): string {
  return JSON.parse(JSON.stringify(cell));
}
