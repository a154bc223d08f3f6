/** Finds keys of up to six digits in any column. A column of amounts is no exception: a second table may follow. */
import stripAnsi from "strip-ansi";
import type { Doubt, Subject } from "./changed-keys.ts";
import { detached } from "./files.ts";
import { wholeNumbers } from "./numbers.ts";
import type { SearchedRow } from "./other-columns.ts";
import { keysOf, SHORT_NUMBER } from "./record-keys.ts";

const NEXT =
  "If that is another number, such as an amount, check the record with the provider and resolve it by its key";

export class ShortKeys {
  readonly #keys: ReadonlySet<string>;
  /** By key, and by whether the row failed. */
  readonly #doubts = { open: new Map<string, Doubt>(), failed: new Map<string, Doubt>() };
  #header: readonly string[] = [];

  constructor(keys: Iterable<string>) {
    this.#keys = new Set([...keys].filter((key) => SHORT_NUMBER.test(key)));
  }

  startFile(header: readonly string[]): void {
    this.#header = header;
  }

  add({ cells, place, owners, hasFailed }: SearchedRow): void {
    if (this.#keys.size === 0) return;
    const doubts = this.#doubts[hasFailed ? "failed" : "open"];
    // Records that share a row stay undecided anyway.
    const own = owners[0] === undefined ? [] : keysOf(owners[0].forms);
    const isNew = (number: string) => this.#keys.has(number) && !doubts.has(number) && !own.includes(number);
    for (const [at, cell] of cells.entries()) {
      const text = stripAnsi(cell);
      if (!text.match(/\d+/g)?.some(isNew)) continue;
      const note = `${place} has this key in the column "${this.#header[at]?.trim() ?? ""}". ${NEXT}`;
      for (const key of wholeNumbers(text)) if (isNew(key)) doubts.set(detached(key), { note, place });
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt({ forms, hasRow }: Subject): Doubt | undefined {
    const { open, failed } = this.#doubts;
    return keysOf(forms)
      .map((key) => open.get(key) ?? (hasRow ? undefined : failed.get(key)))
      .find((doubt) => doubt !== undefined);
  }
}
