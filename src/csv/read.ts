/** Reads a CSV file as a spreadsheet or a provider saves it, one piece at a time. It also runs in the console. */
import Papa from "papaparse";
import { NotTextError, streamDecoder } from "../base/file-text.ts";
import { nearest } from "../base/nearest.ts";
import { type ChosenLayout, findHeader, type Header } from "./layout.ts";
import { SEPARATORS } from "./separators.ts";

/** A file that cannot be used. The message names the cause and the fix, and may quote the file. */
export class CsvError extends Error {
  override readonly name = "CsvError";
}

export interface CsvRow {
  /** The row's number as a spreadsheet shows it. */
  readonly number: number;
  readonly cells: readonly string[];
  /** False for a last row without a line end. */
  readonly isTerminated: boolean;
}

const HEAD_CHARACTERS = 64 * 1024;
const ROW_CHARACTERS_MAX = 1024 * 1024;
const COLUMNS_SHOWN_MAX = 30;
const OTHER_FORMATS: readonly (readonly [start: readonly number[], what: string])[] = [
  [[0x50, 0x4b, 0x03, 0x04], "a workbook (.xlsx, .ods) or a ZIP archive: save the sheet as CSV, or unpack it"],
  [[0xd0, 0xcf, 0x11, 0xe0], "an Excel workbook (.xls): save the sheet as CSV"],
  [[0x1f, 0x8b], "compressed with gzip: unpack it"],
  [[0x25, 0x50, 0x44, 0x46], "a PDF: export it as CSV"],
];

export interface ReadOptions extends ChosenLayout {
  /** A column that the header has. */
  readonly column?: string | undefined;
  /** Tells a cell that is below the header. It is for a file whose columns are not known yet. */
  readonly isData?: ((cell: string) => boolean) | undefined;
  /** Called before the first row. */
  readonly onHeader?: ((header: Header) => void) | undefined;
}

/**
 * Yields the rows in batches, starting with the header. Title rows above it and empty rows are skipped. The rows do not
 * depend on the size of the pieces in which the bytes arrive.
 * @throws {CsvError}
 */
export async function* readCsv(bytes: AsyncIterable<Uint8Array>, options: ReadOptions = {}): AsyncGenerator<CsvRow[]> {
  let pending = "";
  let position: Position | undefined;
  for await (const { text, isLast } of decoded(bytes)) {
    pending += text;
    if (position === undefined) {
      if (pending.length < HEAD_CHARACTERS && !isLast) continue;
      const header = headerOf(pending.slice(0, HEAD_CHARACTERS), options);
      options.onHeader?.(header);
      position = { delimiter: SEPARATORS[header.separator], rowsBefore: header.titles.length };
      pending = pending.slice(header.titles.join("").length);
    }
    const { rows, rest, error } = parseRows(pending, position, isLast);
    yield rows;
    if (error !== undefined) throw error;
    pending = rest;
  }
}

function headerOf(head: string, { column, isData, ...chosen }: ReadOptions): Header {
  const isColumn = (name: string) => foldedName(name) === foldedName(column ?? "");
  const header = findHeader(head, chosen, column === undefined ? { isData } : { isColumn });
  if (header !== undefined) return header;
  if (chosen.headerRow === undefined) throw new CsvError("the file is empty");
  throw new CsvError(`row ${chosen.headerRow} is empty, or not within the first 64 KiB: choose another header row`);
}

/** Column names are compared without regard to letter case, spaces, dashes and underscores. */
export function foldedName(name: string): string {
  return name
    .normalize("NFKC")
    .toLowerCase()
    .replace(/[\s_-]+/g, "");
}

/** @throws {CsvError} unless exactly one column has that name. */
export function columnIndex(header: readonly string[], name: string): number {
  const found = header.flatMap((cell, index) => (foldedName(cell) === foldedName(name) ? [index] : []));
  const exact = found.filter((index) => header[index] === name);
  const [index, another] = exact.length === 1 ? exact : found;
  if (index === undefined) throw noSuchColumn(name, header);
  if (another === undefined) return index;
  throw new CsvError(`columns ${index + 1} and ${another + 1} are both named "${name}": rename one of them`);
}

/** Decodes the text, without byte order marks and with every line end as `\n`. Invalid bytes become U+FFFD. */
async function* decoded(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<{ text: string; isLast: boolean }> {
  const cleaned = (text: string) => text.replace(/\r\n?/g, "\n").replaceAll("\ufeff", "");
  let decoder: ReturnType<typeof decoderFor> | undefined;
  let start = new Uint8Array();
  let held = "";
  for await (let chunk of bytes) {
    if (decoder === undefined) {
      if (start.length > 0) chunk = Uint8Array.from([...start, ...chunk]);
      if (chunk.length < 4) {
        start = Uint8Array.from(chunk);
        continue;
      }
      decoder = decoderFor(chunk);
    }
    const text = held + decoder.decode(chunk, { stream: true });
    // The next chunk may start with the \n of this \r.
    held = text.endsWith("\r") ? "\r" : "";
    yield { text: cleaned(text.slice(0, text.length - held.length)), isLast: false };
  }
  yield { text: cleaned(held + (decoder?.decode() ?? decoderFor(start).decode(start))), isLast: true };
}

function decoderFor(start: Uint8Array) {
  const other = OTHER_FORMATS.find(([magic]) => magic.every((byte, index) => start[index] === byte));
  if (other !== undefined) throw new CsvError(`the file is ${other[1]}`);
  try {
    return streamDecoder(start);
  } catch (error) {
    throw error instanceof NotTextError ? new CsvError(error.message, { cause: error }) : error;
  }
}

interface Position {
  readonly delimiter: string;
  /** Number of rows before the text that is parsed next. */
  rowsBefore: number;
}

interface Parsed {
  readonly rows: CsvRow[];
  /** Unless this is the end of the file, the last row may be incomplete, and is returned here. */
  readonly rest: string;
  /** About the row that follows `rows`. */
  readonly error: CsvError | undefined;
}

function parseRows(text: string, position: Position, isLast: boolean): Parsed {
  const steps: Papa.ParseStepResult<string[]>[] = [];
  Papa.parse<string[]>(text, { delimiter: position.delimiter, newline: "\n", step: (step) => steps.push(step) });
  const endsLine = text.endsWith("\n");
  const whole = isLast ? steps : steps.slice(0, -1);
  const rows: CsvRow[] = [];
  let end = 0;
  for (const [index, { data: cells, errors, meta }] of whole.entries()) {
    const number = ++position.rowsBefore;
    if (errors.length > 0 || meta.cursor - end > ROW_CHARACTERS_MAX) {
      return { rows, rest: "", error: unclosedQuote(number) };
    }
    end = meta.cursor;
    const isTerminated = endsLine || index < steps.length - 1;
    if (cells.some((cell) => cell.trim() !== "")) rows.push({ number, cells, isTerminated });
  }
  const rest = text.slice(end);
  return { rows, rest, error: rest.length > ROW_CHARACTERS_MAX ? unclosedQuote(position.rowsBefore + 1) : undefined };
}

function unclosedQuote(row: number): CsvError {
  return new CsvError(
    `row ${row} has a quotation mark that is not closed or not doubled, or is over 1 MiB long: export the file again`,
  );
}

function noSuchColumn(name: string, header: readonly string[]): CsvError {
  const names = header.map((cell) => cell.trim().slice(0, 60)).filter((cell) => cell !== "");
  const similar = nearest(name, names);
  const listed = `${names.slice(0, COLUMNS_SHOWN_MAX).join(", ")}${names.length > COLUMNS_SHOWN_MAX ? ", …" : ""}`;
  const hint = names.some((cell) => cell.includes("\ufffd"))
    ? " The file is not UTF-8: save it as CSV UTF-8."
    : similar === undefined
      ? ""
      : ` Did you mean "${similar}"?`;
  return new CsvError(`there is no column "${name}".${hint} The columns are: ${listed}`);
}
