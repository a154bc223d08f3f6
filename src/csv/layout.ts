/** Finds the header of a CSV file, and its separator. */
import Papa from "papaparse";
import { SEPARATORS, type Separator } from "./separators.ts";

/** How far down a header is looked for. */
const TITLE_ROWS_MAX = 100;
/** So many rows below a row show whether it is their header. */
const SAMPLE_ROWS = 20;
/** An amount, a date or an id, or several cells that were split at the wrong separator. */
const LIKE_VALUE = /^\W*\d|\d\d|[-_]\d|[,;|\t]/;
/** What a cell counts for that looks like a value. A name counts 1. */
const VALUE_WEIGHT = 0.25;
/** The last row may be the header of a file without data, so it counts for more than a title of half its width. */
const LAST_ROW_WEIGHT = 0.625;

export interface Layout {
  /** The row's number as a spreadsheet shows it. */
  readonly headerRow: number;
  readonly separator: Separator;
}

/** What the operator has chosen. The rest is detected. */
export type ChosenLayout = { readonly [Name in keyof Layout]?: Layout[Name] | undefined };

export interface Header extends Layout {
  /** The text of each row above it. */
  readonly titles: readonly string[];
}

interface Row {
  readonly number: number;
  /** With its line end. */
  readonly text: string;
  /** Trimmed. */
  readonly cells: readonly string[];
}

/** What is known about the table that is wanted. */
export interface Wanted {
  /** Tells a column that its header has. */
  readonly isColumn?: ((name: string) => boolean) | undefined;
  /** Tells a cell that only its data has. */
  readonly isData?: ((cell: string) => boolean) | undefined;
}

interface Candidate extends Header {
  readonly names: readonly string[];
  /** It has only names, and the next row has a value. */
  readonly startsTable: boolean;
  readonly score: number;
}

/**
 * The header is the row that has a name for most of the columns that the rows below it fill. So neither a title nor a
 * remark beside the table counts for its width.
 * @param head the start of the file
 * @returns undefined if the file or the chosen row is empty
 */
export function findHeader(head: string, chosen: ChosenLayout, { isColumn, isData }: Wanted): Header | undefined {
  const separators = chosen.separator ? [chosen.separator] : (Object.keys(SEPARATORS) as Separator[]);
  const all = separators.map((separator) => candidatesOf(head, separator, chosen.headerRow));
  const bestOf = (lists: readonly (readonly Candidate[])[]) =>
    lists
      .flatMap((list) => bestRow(list) ?? [])
      .sort((a, b) => b.score - a.score || b.names.length - a.names.length)
      .at(0);
  if (isData !== undefined) return bestOf(all.map((list) => aboveData(list, isData))) ?? bestOf(all);
  const best = bestOf(all);
  if (isColumn === undefined) return best;
  const withColumn = all.map((list) => list.filter(({ names }) => names.some(isColumn)));
  const header = best?.names.some(isColumn) ? best : bestOf(withColumn);
  if (header === undefined) return best;
  // Of several tables with the column, the first is taken, because the rows above the header are not compared.
  const isEarlierTable = ({ headerRow, separator, startsTable, names }: Candidate) =>
    startsTable &&
    headerRow < header.headerRow &&
    separator === header.separator &&
    names.length >= header.names.length;
  return withColumn.flat().find(isEarlierTable) ?? header;
}

/** Rules out the rows from the first with data on. Empty if no row has data, or the first one has. */
function aboveData(rows: readonly Candidate[], isData: (cell: string) => boolean): Candidate[] {
  const first = rows.findIndex(({ names }) => names.some(isData));
  if (first <= 0) return [];
  // All names of the data's own table count, even if the header of a later table repeats them.
  const own = rows.slice(0, first).findLast(({ startsTable }) => startsTable);
  return rows.map((row, at) => ({ ...row, score: at >= first ? -1 : row === own ? row.names.length : row.score }));
}

function candidatesOf(head: string, separator: Separator, headerRow: number | undefined): Candidate[] {
  const rows = rowsOf(head, separator, (headerRow ?? TITLE_ROWS_MAX) + SAMPLE_ROWS);
  const filled = rows.filter(({ cells }) => cells.some(Boolean));
  return filled.flatMap(({ number, cells }, at) => {
    if (headerRow === undefined ? number > TITLE_ROWS_MAX : number !== headerRow) return [];
    const titles = rows.slice(0, number - 1).map(({ text }) => text);
    const score = scoreOf(cells, filled.slice(at + 1, at + 1 + SAMPLE_ROWS));
    const hasValue = (row: Row | undefined) => row?.cells.some((cell) => LIKE_VALUE.test(cell)) === true;
    const startsTable = !hasValue(filled[at]) && hasValue(filled[at + 1]);
    return { headerRow: number, separator, titles, names: cells.filter(Boolean), startsTable, score };
  });
}

/** A line with broken quoting is a row of its own, because a title need not be valid CSV. */
function rowsOf(head: string, separator: Separator, count: number): Row[] {
  const options = { delimiter: SEPARATORS[separator], newline: "\n", preview: 1, fastMode: false } as const;
  const rows: Row[] = [];
  for (let rest = head; rest !== "" && rows.length < count;) {
    const { data, errors, meta } = Papa.parse<string[]>(rest, options);
    const text = rest.slice(0, errors.length > 0 ? rest.indexOf("\n") + 1 || undefined : meta.cursor);
    const cells = errors.length > 0 ? [text] : (data[0] ?? []);
    rows.push({ number: rows.length + 1, text, cells: cells.map((cell) => cell.trim()) });
    rest = rest.slice(text.length);
  }
  return rows;
}

function scoreOf(cells: readonly string[], rows: readonly Row[]): number {
  // Files that were joined repeat their header.
  const below = rows.filter((row) => cells.some((cell, column) => row.cells[column] !== cell));
  return cells.reduce((sum, cell, column) => {
    const values = below.map((row) => row.cells[column]).filter(Boolean);
    if (cell === "" || values.length < below.length / 2) return sum;
    const weight = LIKE_VALUE.test(cell) || values.includes(cell) ? VALUE_WEIGHT : 1;
    return sum + (below.length === 0 ? LAST_ROW_WEIGHT * weight : weight);
  }, 0);
}

/** Of the rows with the best score, the one that heads the most other rows: a summary may have a header too. */
function bestRow(candidates: readonly Candidate[]): Candidate | undefined {
  const score = Math.max(...candidates.map((one) => one.score));
  const tables = new Map<string, { readonly header: Candidate; rows: number }>();
  let table: { rows: number } | undefined;
  for (const header of candidates) {
    if (header.score === score) {
      const id = JSON.stringify(header.names);
      if (!tables.has(id)) tables.set(id, { header, rows: 0 });
      table = tables.get(id);
    } else if (table !== undefined) table.rows++;
  }
  const width = ({ header, rows }: { header: Candidate; rows: number }) => (rows > 0 ? header.names.length : 0);
  return [...tables.values()].sort((a, b) => b.rows - a.rows || width(b) - width(a))[0]?.header;
}
