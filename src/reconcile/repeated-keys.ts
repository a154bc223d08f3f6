import { detached } from "./files.ts";
import { FirstRows } from "./first-rows.ts";

/** Most repeated keys that are listed, beside those of unfinished records. All are counted. */
const LISTED_MAX = 10_000;

export interface RepeatedKey {
  readonly key: string;
  readonly firstFile: string;
  readonly firstRow: number;
  readonly lastFile: string;
  readonly lastRow: number;
  readonly count: number;
}

/** Finds rows that were seen before, in this file or an earlier one. */
export class RepeatedKeys {
  /** Number of rows whose key an earlier row has. */
  rows = 0;
  /** Rows are numbered through all files. */
  readonly #files: { readonly name: string; readonly offset: number }[] = [];
  #last = 0;
  readonly #firstByKey = new FirstRows();
  readonly #firstByCells = new FirstRows();
  /** Of the current file. `copies` counts the further copies of a row, by its first number. */
  #inFile = { firstByCells: new FirstRows(), copies: new Map<number, number>() };
  readonly #repeated = new Map<number, RepeatedKey>();

  startFile(name: string): void {
    this.#files.push({ name, offset: this.#last });
    this.#inFile = { firstByCells: new FirstRows(), copies: new Map() };
  }

  /**
   * True if an earlier file has the same row, as happens when the periods of two exports overlap. A row counts as often
   * as the file that has it most often says: two equal rows of one file are two payments.
   */
  isInEarlierFile(cells: readonly string[], row: number): boolean {
    const { firstByCells, copies } = this.#inFile;
    const text = cells.join("\0");
    const first = firstByCells.add(text, row);
    const copy = first === row ? 0 : (copies.get(first) ?? 0) + 1;
    if (copy > 0) copies.set(first, copy);
    return this.#firstByCells.add(`${copy}\0${text}`, this.#numberOf(row)) <= (this.#files.at(-1)?.offset ?? 0);
  }

  add(key: string, row: number, isUnfinished: boolean): void {
    const first = this.#firstByKey.add(key, this.#numberOf(row));
    if (first === this.#last) return;
    this.rows++;
    const before = this.#repeated.get(first);
    if (before === undefined && this.#repeated.size >= LISTED_MAX && !isUnfinished) return;
    const { name: firstFile = "", offset = 0 } = this.#files.findLast((file) => file.offset < first) ?? {};
    this.#repeated.set(first, {
      key: before?.key ?? detached(key),
      firstFile,
      firstRow: first - offset,
      lastFile: this.#files.at(-1)?.name ?? "",
      lastRow: row,
      count: (before?.count ?? 1) + 1,
    });
  }

  list(): RepeatedKey[] {
    return [...this.#repeated.values()];
  }

  #numberOf(row: number): number {
    this.#last = (this.#files.at(-1)?.offset ?? 0) + row;
    return this.#last;
  }
}
