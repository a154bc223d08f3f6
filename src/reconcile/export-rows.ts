/** Reads the key, the result and the meaning of each row of one file. */

import stripAnsi from "strip-ansi";
import { CsvError, type CsvRow, columnIndex } from "../csv/read.ts";
import {
  type Conditions,
  foldedValue,
  type Meaning,
  type NamedValues,
  type Pairs,
  rowMeaning,
  undecidedPairs,
} from "./conditions.ts";
import { isAlwaysStatus, isNoStatus, isPlainSuccess, roleOf } from "./status-columns.ts";

/** An invalid byte, or appended UTF-16, which has a NUL before a letter. NULs that only pad a cell are valid. */
const NOT_UTF8 = /\ufffd|\0[^\0]/;

export interface Columns extends Conditions {
  readonly keyColumn: string;
  /** Its cell is stored as the result, as a JSON string. */
  readonly resultColumn?: string | undefined;
  /** Stores an object with the cell in this field, instead of the string. */
  readonly resultField?: string | undefined;
}

export interface ExportRow {
  readonly cells: readonly string[];
  /** The cell as it is in the file; empty if the row has no key. */
  readonly key: string;
  readonly result: string;
  readonly meaning: Meaning;
  /** Set if it is undecided because of `ignoreWhere`, or of `otherWhere` without a value of `failedWhere`. */
  readonly kind: "ignored" | "other" | undefined;
  /** The file ends within this row, so its cells may be incomplete. */
  readonly isCutOff: boolean;
}

export interface Cell {
  readonly column: string;
  readonly value: string;
}

export class ExportRows {
  readonly header: readonly string[];
  readonly keyIndex: number;
  /** The indexes of the columns that the conditions name, in their order. */
  readonly namedIndexes: readonly number[];
  /** True if `where` names no column that is known as a status or a type. Then any other column may be one. */
  readonly isUnsure: boolean;
  readonly #undecided: readonly (readonly [index: number, value: string])[];
  readonly #other: readonly (readonly [index: number, value: string])[];
  readonly #ignored: readonly (readonly [index: number, value: string])[];
  readonly #failed: readonly (readonly [index: number, value: string])[];
  readonly #result: number | undefined;
  readonly #meaningOf: (values: readonly string[]) => Meaning;
  /** By a row's meaning: the columns without a condition that could contradict it. */
  readonly #unnamed: Partial<Record<Meaning, readonly number[]>>;
  readonly #unnamedRoles: readonly number[];
  /** By a row's meaning: the status columns without a condition, beside one that has a condition. */
  readonly #secondStatuses: Partial<Record<Meaning, readonly number[]>>;

  /** @throws {CsvError} if a column is missing. */
  constructor(header: readonly string[], columns: Columns, named: readonly NamedValues[]) {
    this.header = header;
    this.keyIndex = columnIndex(header, columns.keyColumn);
    this.#result = columns.resultColumn === undefined ? undefined : columnIndex(header, columns.resultColumn);
    this.namedIndexes = named.map(({ column }) => columnIndex(header, column));
    this.#meaningOf = rowMeaning(named);
    const placed = (pairs: Pairs = []) =>
      pairs.map(([column, value]) => [columnIndex(header, column), foldedValue(value)] as const);
    this.#other = placed(columns.otherWhere);
    this.#ignored = placed(columns.ignoreWhere);
    // A value that is in `where` too only says which rows can be failures.
    this.#failed = named.flatMap(({ column, failed, happened }) =>
      placed([...failed].filter((value) => !happened.has(value)).map((value) => [column, value])),
    );
    this.#undecided = placed(undecidedPairs(columns));
    const roles = header.map(roleOf);
    const selecting = this.namedIndexes.filter((_, at) => named[at]?.happened.size);
    const lacksRole = (index: number, indexes: readonly number[]) =>
      roles[index] !== undefined && !indexes.some((other) => roles[other] === roles[index]);
    this.isUnsure = !selecting.some((index) => roles[index] !== undefined);
    const others = [...header.keys()].filter((index) => index !== this.keyIndex && !selecting.includes(index));
    // Beside a status column, a cell under no name is somebody's remark.
    const mayBeStatus = (index: number) =>
      index !== this.#result && !(header[index]?.trim() === "" && header.some(isAlwaysStatus));
    this.#unnamed = {
      happened: columns.allSucceeded
        ? []
        : others.filter((index) => lacksRole(index, selecting) || (this.isUnsure && mayBeStatus(index))),
      // A refund that was declined says nothing against the charge.
      failed: others.filter((index) => roles[index] === "type" && lacksRole(index, this.namedIndexes)),
    };
    this.#unnamedRoles = this.#unnamed.happened?.filter((index) => roles[index] !== undefined) ?? [];
    const besides = (indexes: readonly number[]) =>
      others.filter(
        (index) => isAlwaysStatus(header[index] ?? "") && !indexes.includes(index) && !lacksRole(index, indexes),
      );
    this.#secondStatuses = {
      happened: columns.allSucceeded ? [] : besides(selecting),
      failed: besides(this.namedIndexes),
    };
  }

  /** Undefined for a repeated header, as in files that were joined. @throws {CsvError} */
  read({ number, cells, isTerminated }: CsvRow): ExportRow | undefined {
    const { header, keyIndex } = this;
    if (cells[keyIndex] === header[keyIndex] && header.every((name, index) => cells[index] === name)) return undefined;
    const keyAt = cells.indexOf(header[keyIndex] ?? "");
    const isName = (cell: string) => !/\d/.test(cell) || header.includes(cell);
    if (keyAt >= 0 && keyAt !== keyIndex && header[keyIndex] !== "" && cells.every(isName)) {
      throw new CsvError(`row ${number} is a header with its columns in another order: give each table its own file`);
    }
    if (cells.slice(header.length).some((cell) => cell.trim() !== "")) {
      const counts = `${cells.length} cells, but the header has ${header.length}`;
      const fix =
        "A separator in a cell needs quotation marks around the cell, and a remark needs a column in the header";
      throw new CsvError(`row ${number} has ${counts}. ${fix}`);
    }
    const cellAt = (index: number) => {
      const cell = cells[index] ?? "";
      if (!NOT_UTF8.test(cell)) return cell;
      throw new CsvError(`row ${number}, column "${header[index]}" is not UTF-8 text: save the file as CSV UTF-8`);
    };
    const values = this.namedIndexes.map((index) => foldedValue(cellAt(index)));
    const has = ([index, value]: readonly [number, string]) => foldedValue(cells[index] ?? "") === value;
    const isUndecided = this.#undecided.some(has);
    return {
      cells,
      key: cellAt(keyIndex),
      result: this.#result === undefined ? "" : stripAnsi(cellAt(this.#result)),
      meaning: isUndecided ? "undecided" : this.#meaningOf(values),
      kind: isUndecided ? this.#kindOf(has) : undefined,
      isCutOff: !isTerminated && cells.length < header.length,
    };
  }

  /** The row's cells in the columns that the conditions name. */
  namedCells({ cells }: ExportRow): Cell[] {
    const indexes = new Set([...this.namedIndexes, ...this.#undecided.map(([index]) => index)]);
    return [...indexes].map((index) => this.#cell(cells, index));
  }

  /**
   * The row's cells that no condition covers and that may contradict its meaning. An empty one does so only in a column
   * that has words in other rows, which the caller knows after the last row.
   */
  unexplainedCells({ cells, meaning }: ExportRow): Cell[] {
    // A word for success agrees with a row that happened, and contradicts one that failed.
    const statuses = (this.#secondStatuses[meaning] ?? [])
      .map((index) => this.#cell(cells, index))
      .filter(
        ({ column, value }) => value !== "" && (meaning === "failed" || !isPlainSuccess(column, foldedValue(value))),
      );
    return (this.#unnamed[meaning] ?? [])
      .map((index) => this.#cell(cells, index))
      .filter(({ column, value }) => !isPlainSuccess(column, foldedValue(value)))
      .filter(({ column, value }) => !isNoStatus(column, foldedValue(value)))
      .concat(statuses);
  }

  /** True if the row happened, and no known status or type column without a condition speaks against that. */
  isSelected({ cells, meaning }: ExportRow): boolean {
    const isPlain = (index: number) => isPlainSuccess(this.header[index] ?? "", foldedValue(cells[index] ?? ""));
    return meaning === "happened" && this.#unnamedRoles.every(isPlain);
  }

  /** True if the row did not happen, and no cell without a condition may contradict that. */
  hasFailed(row: ExportRow): boolean {
    return row.meaning === "failed" && this.unexplainedCells(row).length === 0;
  }

  #kindOf(has: (value: readonly [number, string]) => boolean): ExportRow["kind"] {
    if (this.#ignored.some(has)) return "ignored";
    return this.#other.some(has) && !this.#failed.some(has) ? "other" : undefined;
  }

  #cell(cells: readonly string[], index: number): Cell {
    return { column: this.header[index]?.trim() ?? "", value: cells[index]?.trim() ?? "" };
  }
}
