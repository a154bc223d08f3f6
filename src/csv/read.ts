/** Reads a CSV file as a spreadsheet or a provider saves it, one piece at a time. It also runs in the console. */
import Papa from "papaparse";
import { NotTextError, streamDecoder } from "../base/file-text.ts";
import { nearest } from "../base/nearest.ts";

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

/** A file with one column has no separator. The tab comes first for it, because cells rarely contain one. */
const DELIMITERS = ["\t", ",", ";", "|"];
/** How far down the header may be. */
const TITLE_LINES_MAX = 100;
/** An amount, a date or an id, or several cells that were split at the wrong separator. */
const LIKE_DATA = /^\W*\d|\d\d|[;\t]/;
const HEAD_CHARACTERS = 64 * 1024;
const ROW_CHARACTERS_MAX = 1024 * 1024;
const COLUMNS_SHOWN_MAX = 30;
const OTHER_FORMATS: readonly (readonly [start: readonly number[], what: string])[] = [
  [[0x50, 0x4b, 0x03, 0x04], "a workbook (.xlsx, .ods) or a ZIP archive: save the sheet as CSV, or unpack it"],
  [[0xd0, 0xcf, 0x11, 0xe0], "an Excel workbook (.xls): save the sheet as CSV"],
  [[0x1f, 0x8b], "compressed with gzip: unpack it"],
  [[0x25, 0x50, 0x44, 0x46], "a PDF: export it as CSV"],
];

export interface ReadOptions {
  /** A column that the header has. */
  readonly column?: string | undefined;
  /** Receives the lines above the header, before the first row. */
  readonly onTitle?: ((lines: readonly string[]) => void) | undefined;
}

/**
 * Yields the rows in batches, starting with the header. Title rows above it and empty rows are skipped.
 * @throws {CsvError}
 */
export async function* readCsv(
  bytes: AsyncIterable<Uint8Array>,
  { column, onTitle }: ReadOptions = {},
): AsyncGenerator<CsvRow[]> {
  let pending = "";
  let layout: Layout | undefined;
  for await (const { text, isLast } of decoded(bytes)) {
    pending += text;
    if (layout === undefined) {
      if (pending.length < HEAD_CHARACTERS && !isLast) continue;
      const lines = pending.split("\n");
      layout = findHeader(lines.slice(0, TITLE_LINES_MAX), column);
      onTitle?.(lines.slice(0, layout.rowsBefore));
      pending = lines.slice(layout.rowsBefore).join("\n");
    }
    const { rows, rest } = parseRows(pending, layout, isLast);
    pending = rest;
    if (pending.length > ROW_CHARACTERS_MAX) throw unclosedQuote(layout.rowsBefore + 1);
    yield rows;
  }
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

interface Layout {
  readonly delimiter: string;
  /** Number of rows before the text that is parsed next. */
  rowsBefore: number;
}

/**
 * Finds the header and its separator: the line with the most column names, among those that have `column`. A title may
 * mention the column too, and a data row may have more cells than the header.
 */
function findHeader(lines: readonly string[], column: string | undefined): Layout {
  const readings = lines.flatMap((line, rowsBefore) =>
    DELIMITERS.map((delimiter) => {
      const cells = Papa.parse<string[]>(line, { delimiter, newline: "\n" }).data[0] ?? [];
      const names = cells.filter((cell) => cell.trim() !== "");
      const values = names.filter((name) => LIKE_DATA.test(name)).length;
      // Values count half. Empty cells count a little, so that "id;;" is read with semicolons.
      return { delimiter, rowsBefore, names, width: names.length - values / 2 - 0.5 / (cells.length + 1) };
    }),
  );
  readings.sort((a, b) => b.width - a.width);
  const isWanted = (name: string) => column === undefined || foldedName(name) === foldedName(column);
  const header = readings.find(({ names }) => names.some(isWanted));
  if (header !== undefined) return { delimiter: header.delimiter, rowsBefore: header.rowsBefore };
  const names = readings[0]?.names ?? [];
  throw names.length === 0 || column === undefined ? new CsvError("the file is empty") : noSuchColumn(column, names);
}

/** Unless this is the end of the file, the last row may be incomplete and is returned as `rest`. */
function parseRows(text: string, layout: Layout, isLast: boolean): { rows: CsvRow[]; rest: string } {
  const steps: Papa.ParseStepResult<string[]>[] = [];
  Papa.parse<string[]>(text, { delimiter: layout.delimiter, newline: "\n", step: (step) => steps.push(step) });
  const endsLine = text.endsWith("\n");
  const whole = isLast ? steps : steps.slice(0, -1);
  const rows: CsvRow[] = [];
  for (const [index, { data: cells, errors }] of whole.entries()) {
    const number = ++layout.rowsBefore;
    if (errors.length > 0) throw unclosedQuote(number);
    const isTerminated = endsLine || index < steps.length - 1;
    if (cells.some((cell) => cell.trim() !== "")) rows.push({ number, cells, isTerminated });
  }
  return { rows, rest: text.slice(whole.at(-1)?.meta.cursor ?? 0) };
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
