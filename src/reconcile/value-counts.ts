/** Counts the values of each column, so that the operator can say what they mean. */
import { foldedName } from "../csv/read.ts";
import { foldedValue, type Meaning, meaningOfValue, type NamedValues } from "./conditions.ts";
import { detached } from "./files.ts";
import { FirstVisits } from "./first-visits.ts";
import { isPlainSuccess } from "./status-columns.ts";

/** Most values of one column that are listed. No provider has more statuses. */
const VALUES_MAX = 60;
const VALUE_LENGTH_MAX = 200;

export interface ValueCount {
  readonly value: string;
  readonly rows: number;
  /** Number of records that have such a row. `reconcile` counts only unknown ones. */
  readonly records: number;
  /** What the conditions say about this value. */
  readonly meaning: Meaning;
}

export interface ColumnValues {
  readonly column: string;
  /** The most records first. */
  readonly values: readonly ValueCount[];
  /** The column has more values than are listed. */
  readonly hasMore: boolean;
}

interface Tally {
  readonly value: string;
  rows: number;
  records: number;
  /** A bit for each record, by its number. */
  seen?: Uint8Array;
}

interface Column {
  readonly column: string;
  readonly tallies: Map<string, Tally>;
  hasMore: boolean;
  /** Most cells equal the one above them, which saves folding them. */
  lastCell?: string;
  last?: Tally | undefined;
}

export interface Counted {
  /** Its position among the records. */
  readonly number: number;
  readonly isCounted: boolean;
}

export class ValueCounts {
  readonly #columns = new Map<string, Column>();
  readonly #records: number;
  readonly #visits = new FirstVisits<Counted>();

  /** @param records how many there are. They are numbered from 0. */
  constructor(records: number) {
    this.#records = records;
  }

  /** Returns the function that counts a row of a file with this header. Files share the columns of one name. */
  counterFor(header: readonly string[]): (cells: readonly string[], records: readonly Counted[]) => void {
    const columns = header.map((name) => {
      const column = this.#columns.get(foldedName(name)) ?? { column: name.trim(), tallies: new Map(), hasMore: false };
      this.#columns.set(foldedName(name), column);
      return column;
    });
    return (cells, records) => {
      for (const [index, column] of columns.entries()) {
        const tally = column.hasMore ? undefined : tallyOf(column, cells[index] ?? "");
        if (tally === undefined) continue;
        tally.rows++;
        for (const { number, isCounted } of this.#visits.of(records, tally)) {
          if (isCounted) this.#addRecord(tally, number);
        }
      }
    };
  }

  #addRecord(tally: Tally, record: number): void {
    tally.seen ??= new Uint8Array(Math.ceil(this.#records / 8));
    const byte = tally.seen[record >> 3] ?? 0;
    const bit = 1 << (record & 7);
    if ((byte & bit) === 0) tally.records++;
    tally.seen[record >> 3] = byte | bit;
  }

  /** True if the column has a word for success, so that an empty cell in it is no success. */
  hasSuccess(column: string): boolean {
    const values = this.#columns.get(foldedName(column))?.tallies.keys() ?? [];
    return [...values].some((value) => isPlainSuccess(column, value));
  }

  /** @param isSuccess tells the values that count as `happened` without a condition */
  list(named: readonly NamedValues[], isSuccess: (column: string, value: string) => boolean): ColumnValues[] {
    return [...this.#columns].map(([name, { column, tallies, hasMore }]) => {
      const conditions = named.find((one) => foldedName(one.column) === name);
      const values = [...tallies].map(([folded, { value, rows, records }]): ValueCount => {
        const said = conditions === undefined ? "undecided" : meaningOfValue(conditions, folded);
        const meaning = said === "undecided" && isSuccess(column, folded) ? "happened" : said;
        return { value, rows, records, meaning };
      });
      return { column, values: values.sort((a, b) => b.records - a.records || b.rows - a.rows), hasMore };
    });
  }
}

function tallyOf(column: Column, cell: string): Tally | undefined {
  if (cell === column.lastCell) return column.last;
  const folded = foldedValue(cell);
  column.hasMore = !column.tallies.has(folded) && (column.tallies.size >= VALUES_MAX || cell.length > VALUE_LENGTH_MAX);
  if (column.hasMore) return undefined;
  if (!column.tallies.has(folded)) {
    column.tallies.set(detached(folded), { value: detached(cell.trim()), rows: 0, records: 0 });
  }
  [column.lastCell, column.last] = [cell, column.tallies.get(folded)];
  return column.last;
}
