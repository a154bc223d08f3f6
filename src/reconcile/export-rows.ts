/** Selects the rows of a provider's export and reads their key and result. */
import { CsvError, type CsvRow, columnIndex, foldedName } from "../csv/read.ts";

export interface Columns {
  readonly keyColumn: string;
  /** Its cell is stored as the result, as a JSON string. */
  readonly resultColumn?: string | undefined;
  /** A row counts if it matches every column named here, and for each of them any of the values. */
  readonly where?: readonly (readonly [column: string, value: string])[] | undefined;
}

export interface ExportRow {
  readonly number: number;
  /** The cell as it is in the file; empty if the row has no key. */
  readonly key: string;
  readonly result: string;
  readonly isSelected: boolean;
  /** A cell that reports no success, in a status column that the conditions do not cover. */
  readonly failure: { readonly column: string; readonly value: string } | undefined;
  /** The file ends within this row, so its cells may be incomplete. */
  readonly isCutOff: boolean;
}

interface Condition {
  readonly index: number;
  readonly values: ReadonlySet<string>;
  /** Some values that the column has, for the message if no row matches. */
  readonly seen: Set<string>;
}

const STATUS_COLUMN = /(status|state|outcome)$|^(paid|captured|success|succeeded)$/;
const NO_SUCCESS = /fail|declin|cancel|denied|reject|refus|error|expired|void|pending|unpaid|false/i;
const VALUES_SHOWN_MAX = 8;

export class ExportRows {
  readonly #header: readonly string[];
  readonly #key: number;
  readonly #result: number | undefined;
  readonly #conditions: readonly Condition[];
  /** Columns that seem to tell failed rows from successful ones. Empty if a condition uses one of them. */
  readonly #unusedStatuses: readonly number[];

  /** @throws {CsvError} if a column is missing. */
  constructor(header: readonly string[], { keyColumn, resultColumn, where = [] }: Columns) {
    this.#header = header;
    this.#key = columnIndex(header, keyColumn);
    this.#result = resultColumn === undefined ? undefined : columnIndex(header, resultColumn);
    this.#conditions = [...Map.groupBy(where, ([column]) => columnIndex(header, column))].map(([index, pairs]) => ({
      index,
      values: new Set(pairs.map(([, value]) => foldedValue(value))),
      seen: new Set(),
    }));
    const statuses = header.flatMap((name, index) => (STATUS_COLUMN.test(foldedName(name)) ? [index] : []));
    this.#unusedStatuses = this.#conditions.some(({ index }) => statuses.includes(index)) ? [] : statuses;
  }

  get unusedStatusColumn(): string | undefined {
    return this.#header.find((_, index) => this.#unusedStatuses.includes(index));
  }

  /** Undefined for a repeated header, as in files that were joined. @throws {CsvError} */
  read({ number, cells, isTerminated }: CsvRow): ExportRow | undefined {
    const header = this.#header;
    if (cells[this.#key] === header[this.#key] && header.every((name, index) => cells[index] === name))
      return undefined;
    if (cells.slice(header.length).some((cell) => cell.trim() !== "")) {
      const counts = `${cells.length} cells, but the header has ${header.length}`;
      throw new CsvError(`row ${number} has ${counts}. A separator in a cell needs quotation marks around the cell`);
    }
    const cellAt = (index: number) => {
      const cell = cells[index] ?? "";
      if (!cell.includes("\ufffd")) return cell;
      throw new CsvError(`row ${number}, column "${header[index]}" is not UTF-8 text: save the file as CSV UTF-8`);
    };
    const matches = this.#conditions.map(({ index, values, seen }) => {
      const value = foldedValue(cellAt(index));
      if (seen.size < VALUES_SHOWN_MAX) seen.add(value.slice(0, 60));
      return values.has(value);
    });
    const failed = this.#unusedStatuses.find((index) => NO_SUCCESS.test(cells[index] ?? ""));
    return {
      number,
      key: cellAt(this.#key),
      result: this.#result === undefined ? "" : cellAt(this.#result),
      isSelected: !matches.includes(false),
      failure: failed === undefined ? undefined : { column: header[failed] ?? "", value: cells[failed] ?? "" },
      isCutOff: !isTerminated && cells.length < header.length,
    };
  }

  noRowSelected(): CsvError {
    const columns = this.#conditions.map(({ index, seen }) => {
      return `column "${this.#header[index]}" has values such as ${[...seen].map((value) => `"${value}"`).join(", ")}`;
    });
    return new CsvError(`no row matches the conditions: ${columns.join("; ")}`);
  }
}

/** A spreadsheet writes `true` as `TRUE`. */
function foldedValue(value: string): string {
  return value.trim().normalize("NFKC").toLowerCase();
}
