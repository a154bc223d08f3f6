/** Collects the rows that may be about a record although their key cell does not name it. */
import type { Seen } from "./bulk.ts";
import { detached } from "./files.ts";
import type { Forms } from "./record-keys.ts";
import { type Similarity, SimilarKeys } from "./similar-keys.ts";
import { SpreadsheetKeys } from "./spreadsheet-keys.ts";

/** Most cells that are remembered, so that a cell that is similar to many keys is not searched in each of its rows. */
const SEARCHED_MAX = 10_000;
const CELL_SHOWN_MAX = 100;

interface Subject {
  readonly record: Seen;
  readonly forms: Forms;
  /** A cell names it exactly. */
  readonly hasRow: boolean;
}

interface Suspect {
  readonly note: string;
  readonly length: number;
  /** The records that the cell names exactly. */
  readonly owners: readonly Subject[];
}

export class ChangedKeys {
  readonly #similar: SimilarKeys<Subject>;
  readonly #spreadsheet: SpreadsheetKeys;
  /** The first cell that is similar to the subject's key and names no record. */
  readonly #changed = new Map<Subject, string>();
  /** The first cell that names one record, and may as well be the subject's changed key. */
  readonly #shared = new Map<Subject, Suspect>();
  /** Of the current file: the longest cells that may be cut keys, and the length of its longest key. */
  readonly #cut = new Map<Subject, Suspect>();
  #longest = 0;
  readonly #searched = new Set<string>();

  constructor(subjects: readonly Subject[]) {
    const keysOf = ({ exact, bare }: Forms) => (bare === undefined ? exact : [...exact, bare]);
    this.#similar = new SimilarKeys(subjects.flatMap((one) => keysOf(one.forms).map((key) => [key, one] as const)));
    this.#spreadsheet = new SpreadsheetKeys(subjects.map(({ record }) => record.address.key));
  }

  /** @param row such as `row 7` */
  add(cell: string, row: string, owners: readonly Subject[]): void {
    this.#spreadsheet.add(cell, row);
    this.#longest = Math.max(this.#longest, cell.length);
    if (this.#searched.has(cell)) return;
    let hits = 0;
    this.#similar.find(cell, (subject, how) => {
      if (owners.includes(subject)) return;
      hits++;
      const suspect = () => ({ note: noteOf(subject, how, cell, row), length: cell.length, owners });
      if (how === "cut") {
        if (cell.length > (this.#cut.get(subject)?.length ?? 0)) this.#cut.set(subject, suspect());
      } else if (owners.length === 0 || how === "same") this.#keep(subject, suspect);
    });
    if (hits > 1 && this.#searched.size < SEARCHED_MAX) this.#searched.add(detached(cell));
  }

  endFile(): void {
    for (const [subject, suspect] of this.#cut) {
      if (suspect.length === this.#longest) this.#keep(subject, () => suspect);
    }
    this.#cut.clear();
    this.#searched.clear();
    this.#longest = 0;
  }

  /** After the last file. A doubt about absence prevents a retry, and one about presence prevents a success. */
  doubts(): Record<"absence" | "presence", (of: Subject) => string | undefined> {
    const bySpreadsheet = this.#spreadsheet.doubts();
    // A key that is also in the file unchanged shows that the similar cell belongs to its owner.
    const shared = new Map([...this.#shared].filter(([subject]) => !subject.hasRow));
    const ofOwners = new Map([...shared.values()].flatMap(({ note, owners }) => owners.map((one) => [one, note])));
    return {
      absence: (subject) =>
        (subject.hasRow ? undefined : bySpreadsheet(subject.record.address.key, false)) ??
        this.#changed.get(subject) ??
        shared.get(subject)?.note,
      presence: (subject) => bySpreadsheet(subject.record.address.key, true) ?? ofOwners.get(subject),
    };
  }

  #keep(subject: Subject, suspect: () => Suspect): void {
    if (this.#changed.has(subject)) return;
    const found = suspect();
    if (found.owners.length === 0) this.#changed.set(subject, found.note);
    else if (!this.#shared.has(subject)) this.#shared.set(subject, found);
  }
}

function noteOf({ record, forms }: Subject, how: Similarity, cell: string, row: string): string {
  const has = `${row} has ${detached(cell.slice(0, CELL_SHOWN_MAX))}`;
  if (cell === forms.bare) return `${has}, this request's Idempotency-Key, but another client may have used it too`;
  if (forms.exact.some((key) => key !== cell && key.toLowerCase() === cell.toLowerCase())) {
    return `${has}, the key ${record.address.key} in other letter case. If the provider changes it, use --ignore-case`;
  }
  const what = how === "part" || how === "cut" ? "a part" : "a changed form";
  return `${has}, which may be ${what} of the key ${record.address.key}`;
}
