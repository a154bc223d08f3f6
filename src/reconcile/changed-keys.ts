/** Collects the rows that may be about a record although their key cell does not name it. */
import type { Seen } from "./bulk.ts";
import { detached } from "./files.ts";
import { FirstVisits } from "./first-visits.ts";
import { type Forms, flagsOf, type KeyOptions, keysOf, optionsToMatch } from "./record-keys.ts";
import { mayBePart, type Similarity, SimilarKeys, soleItem } from "./similar-keys.ts";
import { SpreadsheetKeys } from "./spreadsheet-keys.ts";

const CELL_SHOWN_MAX = 100;

export interface Subject {
  readonly record: Pick<Seen, "address" | "parent">;
  readonly forms: Forms;
  /** A cell names it exactly. */
  readonly hasRow: boolean;
}

/** The options with which a cell would name a record. `keyColumn` is absent if the cell is in the key column. */
export interface KeyHint extends KeyOptions {
  readonly keyColumn?: string;
}

export interface Doubt {
  readonly note: string;
  /** Such as `row 7`. `Mentions` sets it for each row below the header. */
  readonly place?: string;
  readonly hint?: KeyHint | undefined;
}

export function similarKeysOf(subjects: readonly Subject[]): SimilarKeys<Subject> {
  // A file that is not UTF-8 has U+FFFD in place of each accented letter.
  const misread = (key: string) => (/[À-ÿ]/.test(key) ? [key.replace(/[À-ÿ]/g, "\ufffd")] : []);
  return new SimilarKeys(
    subjects.flatMap((one) =>
      [...keysOf(one.forms), ...misread(one.record.address.key)].map((key) => [key, one] as const),
    ),
  );
}

interface Suspect extends Doubt {
  /** The records that the cell names exactly. */
  readonly owners: readonly Subject[];
}

export class ChangedKeys {
  readonly #similar: SimilarKeys<Subject>;
  readonly #options: KeyOptions;
  readonly #spreadsheet: SpreadsheetKeys;
  /** The first cell that is similar to the subject's key and names no record. */
  readonly #changed = new Map<Subject, Suspect>();
  /** The first cell that names one record, and may as well be the subject's changed key. */
  readonly #shared = new Map<Subject, Suspect>();
  /** Of the current file: the length of its longest key cell, and the cells of that length that may be cut keys. */
  #cut = new Map<Subject, Suspect>();
  #longest = 0;
  readonly #visits = new FirstVisits<Subject>();

  constructor(subjects: readonly Subject[], similar: SimilarKeys<Subject>, options: KeyOptions) {
    this.#similar = similar;
    this.#options = options;
    this.#spreadsheet = new SpreadsheetKeys(subjects.map(({ record }) => record.address.key));
  }

  /** @param row such as `row 7` */
  add(cell: string, row: string, owners: readonly Subject[]): void {
    this.#spreadsheet.add(cell, row);
    if (cell.length > this.#longest) [this.#longest, this.#cut] = [cell.length, new Map()];
    this.#similar.find(cell, (subjects, how) => {
      if (how === "cut" ? cell.length < this.#longest : owners.length > 0 && how !== "same") return;
      const doubts = how === "cut" ? this.#cut : owners.length === 0 ? this.#changed : this.#shared;
      for (const subject of this.#visits.of(subjects, doubts, owners)) {
        if (doubts.has(subject)) continue;
        const hint =
          owners.length === 0 || how === "same" ? optionsToMatch(cell, subject.forms, this.#options) : undefined;
        const note = noteOf(subject, how, cell, row, hint);
        doubts.set(subject, { note, hint: matchesWithoutEscapeCodes(hint) ? undefined : hint, owners });
      }
    });
  }

  /** Also call this for a key cell that is a text: it may have a second key, or only a part of one. */
  addText(text: string, row: string, owners: readonly Subject[]): void {
    const keep = (subjects: readonly Subject[], how: Similarity) => {
      for (const subject of this.#visits.of(subjects, this.#changed, owners)) {
        if (!this.#changed.has(subject)) this.#changed.set(subject, { note: noteOf(subject, how, text, row), owners });
      }
    };
    if (owners.length > 0) this.#similar.findInside(text, keep);
    for (const word of owners.length > 0 ? [] : text.split(/[\s"',;=+()]+/)) {
      if (!mayBePart(word)) continue;
      const parts: (readonly Subject[])[] = [];
      this.#similar.find(word, (subjects, how) => how === "part" && parts.push(subjects));
      // A part that several keys share, such as a year, is about none of them in particular.
      const subject = soleItem(parts);
      if (subject !== undefined) keep([subject], "part");
    }
  }

  endFile(): void {
    for (const [subject, suspect] of this.#cut) {
      const doubts = suspect.owners.length === 0 ? this.#changed : this.#shared;
      if (!doubts.has(subject)) doubts.set(subject, suspect);
    }
    [this.#longest, this.#cut] = [0, new Map()];
  }

  /** After the last file. A doubt about absence prevents a retry, and one about presence prevents a success. */
  doubts(): { absence: (of: Subject) => Doubt | undefined; presence: (of: Subject) => string | undefined } {
    const bySpreadsheet = this.#spreadsheet.doubts();
    // A key that is also in the file unchanged shows that the similar cell belongs to its owner.
    const shared = new Map([...this.#shared].filter(([subject]) => !subject.hasRow));
    const byOwners = new Map([...shared.values()].map(({ note, owners }) => [owners, note]));
    const ofOwners = new Map([...byOwners].flatMap(([owners, note]) => owners.map((one) => [one, note])));
    return {
      absence: (subject) => {
        const note = subject.hasRow ? undefined : bySpreadsheet(subject.record.address.key, false);
        return note === undefined ? (this.#changed.get(subject) ?? shared.get(subject)) : { note };
      },
      presence: (subject) => bySpreadsheet(subject.record.address.key, true) ?? ofOwners.get(subject),
    };
  }
}

/** If the cleaned cell matches without any extra option, only its terminal escape codes prevented the match. */
function matchesWithoutEscapeCodes(hint: KeyHint | undefined): boolean {
  return hint !== undefined && flagsOf(hint).length === 0;
}

function noteOf({ record, forms }: Subject, how: Similarity, cell: string, row: string, hint?: KeyHint): string {
  const has = `${row} has ${detached(cell.slice(0, CELL_SHOWN_MAX))}`;
  if (matchesWithoutEscapeCodes(hint)) {
    return `${has} with terminal escape codes. Save the file without them, as with --color=never`;
  }
  if (cell === forms.bare) return `${has}, this request's Idempotency-Key, but another client may have used it too`;
  if (hint?.ignoreCase && !hint.keyInText) {
    return `${has}, the key ${record.address.key} in other letter case. If the provider changes it, use --ignore-case`;
  }
  const what = how === "part" || how === "cut" ? "a part" : "a changed form";
  const fix = hint?.keyInText ? `. If the column has keys inside a text, use ${flagsOf(hint).join(" ")}` : "";
  return `${has}, which may be ${what} of the key ${record.address.key}${fix}`;
}
