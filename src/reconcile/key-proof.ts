/** Checks the key column and the part against the journal, for an export in which no row names an unfinished record. */
import type { Address } from "./bulk.ts";
import type { RetryOptions } from "./evidence.ts";
import { detached } from "./files.ts";
import { MARGIN_MS_DEFAULT, type Period } from "./period.ts";
import { KeyIndex, type KeyOptions, namesOf, newFormsOf, SHORT_NUMBER } from "./record-keys.ts";
import { outcomePages, type Progress, type ReadCall, type Scope } from "./verify-records.ts";

/** These limit the memory. Every success of the period is compared with a sample of the file. */
const CELLS_MAX = 20_000;
const CELL_LENGTH_MAX = 2048;
const SUCCESSES_MAX = 50_000;

export interface Journal extends Progress {
  readonly call: ReadCall;
}

/** `absent` counts the successes that a complete export of the period has. It is 0 if they prove nothing. */
export type Proof = { readonly isProven: true } | { readonly isProven: false; readonly absent: number };

export class KeyProof {
  /** Every `#step`th key cell. */
  #cells: string[] = [];
  #step = 1;
  #count = 0;

  add(cell: string): void {
    if (this.#count++ % this.#step !== 0) return;
    this.#cells.push(cell.length > CELL_LENGTH_MAX ? "" : detached(cell));
    if (this.#cells.length < CELLS_MAX) return;
    this.#cells = this.#cells.filter((_, at) => at % 2 === 0);
    this.#step *= 2;
  }

  /** Reads the period's successes until a cell names one. It rejects if a call fails. */
  async check(journal: Journal, scope: Scope, period: Period, options: KeyOptions & RetryOptions): Promise<Proof> {
    const { margin = MARGIN_MS_DEFAULT } = options;
    const filter = { namespace: scope.namespace, operation: scope.operation, states: ["SUCCEEDED"] };
    let pending: Address[] = [];
    let compared = 0;
    let absent = 0;
    let hasShortMatch = false;
    for await (const { outcomes, nextPageToken } of outcomePages(journal.call, filter, period, journal)) {
      for (const { address, createdAt = "", finishedAt = "" } of outcomes) {
        if (address !== undefined) pending.push(address);
        absent += Number(period.from + margin <= Date.parse(createdAt) && Date.parse(finishedAt) <= period.to - margin);
      }
      // The first page usually decides, and later ones are compared in growing batches.
      if (nextPageToken !== "" && pending.length <= Math.min(compared, SUCCESSES_MAX)) continue;
      const index = new KeyIndex(pending, (address) => namesOf(newFormsOf(address, options.part)), options);
      const keys = this.#cells.map((cell) => index.match(cell)).filter(({ items }) => items.length > 0);
      // A column of row numbers or amounts has such a key by chance.
      if (keys.some(({ key }) => !SHORT_NUMBER.test(key))) return { isProven: true };
      hasShortMatch ||= keys.length > 0;
      compared += pending.length;
      pending = [];
    }
    return { isProven: false, absent: hasShortMatch ? 0 : absent };
  }
}
