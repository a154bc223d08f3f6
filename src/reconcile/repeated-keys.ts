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
  readonly #repeated = new Map<number, RepeatedKey>();

  startFile(name: string): void {
    this.#files.push({ name, offset: this.#last });
  }

  /** True if an earlier file has the same row, as happens when the periods of two exports overlap. */
  isInEarlierFile(cells: readonly string[], row: number): boolean {
    return this.#firstByCells.add(cells.join("\0"), this.#numberOf(row)) <= (this.#files.at(-1)?.offset ?? 0);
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
