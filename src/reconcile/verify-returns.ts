/** Searches the rows of other kinds for keys, in any cell and form, because a bank may book a return as a credit. */
import { type Subject, similarKeysOf } from "./changed-keys.ts";
import { FirstVisits } from "./first-visits.ts";
import { type FileStart, Mentions } from "./mentions.ts";
import { newFormsOf, SHORT_NUMBER } from "./record-keys.ts";
import type { SimilarKeys } from "./similar-keys.ts";
import { isAmountName } from "./status-columns.ts";
import type { History } from "./verify-records.ts";

export class PossibleReturns {
  readonly #subjects: readonly Subject[];
  readonly #similar: SimilarKeys<Subject>;
  readonly #mentions: Mentions;
  readonly #visits = new FirstVisits<Subject>();
  /** The first row with a changed form of the key. */
  readonly #places = new Map<Subject, string>();
  #start: FileStart | undefined;
  #isAmount: readonly boolean[] = [];

  constructor(histories: readonly History[], part: string | undefined) {
    this.#subjects = histories.map(({ address }) => {
      const { exact, references, bare } = newFormsOf(address, part);
      // The downstream key is found by its start, which needs far less memory.
      const own = exact.filter((key) => !key.startsWith(references[0] ?? ""));
      return { record: { address }, forms: { exact: own, references, bare }, hasRow: false };
    });
    this.#similar = similarKeysOf(this.#subjects);
    this.#mentions = new Mentions(this.#subjects, this.#similar, true);
  }

  add(all: readonly string[], place: string, start: FileStart): void {
    if (start !== this.#start) {
      this.#start = start;
      this.#isAmount = start.header.map(isAmountName);
      this.#mentions.startFile({ ...start, skipped: [] });
    }
    const cells = all.map((cell, at) => (this.#isAmount[at] ? "" : cell));
    this.#mentions.addRow({ cells, place, owners: [], hasFailed: false });
    for (const subjects of cells.flatMap((cell) => [...this.#similar.inside(cell)])) {
      for (const subject of this.#visits.of(subjects, this)) {
        // `Mentions` tells a short number from the digits of a date.
        if (!SHORT_NUMBER.test(subject.record.address.key) && !this.#places.has(subject))
          this.#places.set(subject, place);
      }
    }
  }

  /** After the last file: the first row that may return a record, such as `row 7`. @param number that of its history */
  placeOf(number: number): string | undefined {
    const subject = this.#subjects[number];
    return subject && (this.#places.get(subject) ?? this.#mentions.doubt(subject)?.place);
  }
}
