/** Prints a long list page by page: as tables, as JSON lines or as CSV. */
import { type Command, Option } from "commander";
import { PAGE_SIZE_MAX } from "../../base/limits.ts";
import { integer } from "../../config/values.ts";
import { CSV_START, csvRow } from "../../csv/write.ts";
import { printable } from "../format.ts";
import { parseWith } from "../options.ts";
import { print, printJsonLines, table } from "../output.ts";
import { openProgressLine } from "../progress.ts";

/** How many rows share the widths of their columns and a head; more are not held back. */
const ROWS_PER_TABLE = PAGE_SIZE_MAX;

export interface RowOptions {
  readonly json?: true;
  readonly csv?: true;
  readonly limit?: number;
}

/** Each column's heading, and how to get its cell. */
type Columns<Item> = Readonly<Record<string, (item: Item) => string>>;

export interface Layout<Item> {
  /** For people. Cells must be printable. */
  readonly table: Columns<Item>;
  /** Whole values, with times in UTC. */
  readonly csv: Columns<Item>;
}

type ReadPage<Item> = (page: { pageToken: string; pageSize: number }) => Promise<readonly [readonly Item[], string]>;

export function withCsv(command: Command): Command {
  return command.addOption(new Option("--csv", "print CSV in which no cell can become a formula").conflicts("json"));
}

export function withLimit(command: Command, what: string): Command {
  const count = parseWith(integer({ min: 1, max: Number.MAX_SAFE_INTEGER }));
  return command.option("--limit <n>", `maximum number of ${what}`, count);
}

/**
 * Prints all pages, or the first `limit` items, and returns their number.
 * @param readPage returns the items of a page and the token of the next one
 */
export async function printPages<Item extends object>(
  options: RowOptions,
  layout: Layout<Item>,
  readPage: ReadPage<Item>,
): Promise<number> {
  const { limit = Number.POSITIVE_INFINITY } = options;
  const progress = openProgressLine();
  let held: Item[] = [];
  let count = 0;
  let pageToken = "";
  let isFirst = true;
  try {
    do {
      const [items, next] = await readPage({ pageToken, pageSize: Math.min(limit - count, PAGE_SIZE_MAX) });
      const taken = items.slice(0, limit - count);
      held = held.concat(taken);
      count += taken.length;
      pageToken = count < limit ? next : "";
      if (options.json || options.csv || pageToken === "" || held.length >= ROWS_PER_TABLE) {
        progress.clear();
        printRows(options, layout, held, isFirst);
        held = [];
        isFirst = false;
      }
      // Rows that scroll by on a terminal show progress themselves.
      const isQuiet = taken.length < PAGE_SIZE_MAX || !process.stdout.isTTY;
      if (pageToken !== "" && isQuiet) progress.show(() => `searching, ${count} found so far`);
    } while (pageToken !== "");
  } finally {
    progress.clear();
  }
  return count;
}

function printRows<Item extends object>(options: RowOptions, layout: Layout<Item>, items: Item[], isFirst: boolean) {
  const columns = options.csv ? layout.csv : layout.table;
  const rows = () => items.map((item) => Object.values(columns).map((cell) => cell(item)));
  if (options.json) printJsonLines(items);
  else if (options.csv) {
    const head = isFirst ? CSV_START + csvRow(Object.keys(columns)) : "";
    // On a terminal, a line break in a cell would look like a further row.
    const cells = process.stdout.isTTY ? rows().map((row) => row.map(printable)) : rows();
    process.stdout.write(head + cells.map(csvRow).join(""));
  } else if (items.length > 0) print(table(Object.keys(columns), rows()));
}
