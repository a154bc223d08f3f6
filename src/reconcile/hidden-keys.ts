/** Finds a key that a row has only once a cell is decoded, or joined with the next one. */
import type { Doubt, Subject } from "./changed-keys.ts";
import type { CutReferences } from "./cut-references.ts";
import { FirstVisits } from "./first-visits.ts";
import type { SearchedRow } from "./other-columns.ts";
import type { SimilarKeys } from "./similar-keys.ts";
import { isAmountName } from "./status-columns.ts";

/** Banks wrap a text into columns of 27 or 35 characters, or at a word. A shorter cell was not full. */
const FULL_CELL_MIN = 18;
/** Those of URLs, JSON and XML, and the tag of a subfield in MT940, such as `?20`. */
const ESCAPES = /(?:%[\da-f]{2})+|\\u[\da-f]{4}|&#(?:\d{1,5}|x[\da-f]{1,4});|&amp;|\?\d\d/gi;

export class HiddenKeys {
  readonly #similar: SimilarKeys<Subject>;
  readonly #references: CutReferences;
  readonly #visits = new FirstVisits<Subject>();
  /** By whether their row failed. */
  readonly #doubts = { open: new Map<Subject, Doubt>(), failed: new Map<Subject, Doubt>() };
  /** By column. An amount continues no text: `seller-1` and `7` are not `seller-17`. */
  #isAmount: readonly boolean[] = [];

  constructor(similar: SimilarKeys<Subject>, references: CutReferences) {
    this.#similar = similar;
    this.#references = references;
  }

  startFile(header: readonly string[]): void {
    this.#isAmount = header.map(isAmountName);
  }

  add(row: SearchedRow): void {
    for (const [at, cell] of row.cells.entries()) {
      const text = cell.replace(ESCAPES, unescaped);
      if (text !== cell) {
        this.#references.add({ ...row, cells: [text] });
        this.#search(text, [cell], row, "in an encoded text");
      }
      const next = row.cells[at + 1];
      if (!next || cell.length < FULL_CELL_MIN || this.#isAmount[at + 1]) continue;
      this.#references.addSplit(text, next, row);
      this.#search(`${text}${next}`, [text, next], row, "split over two cells");
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    return this.#doubts.open.get(subject) ?? (subject.hasRow ? undefined : this.#doubts.failed.get(subject));
  }

  /** Keys that `sources` have too are left to the searches that know their columns. */
  #search(text: string, sources: readonly string[], row: SearchedRow, how: string): void {
    const found = this.#similar.inside(text);
    if (found.size === 0) return;
    for (const source of sources) for (const subjects of this.#similar.inside(source)) found.delete(subjects);
    const doubts = this.#doubts[row.hasFailed ? "failed" : "open"];
    for (const subjects of found) {
      for (const subject of this.#visits.of(subjects, doubts, row.owners)) {
        if (!doubts.has(subject))
          doubts.set(subject, { note: `${row.place} may have this key, ${how}`, place: row.place });
      }
    }
  }
}

function unescaped(code: string): string {
  if (code.startsWith("?")) return " ";
  if (code === "&amp;") return "&";
  if (code.startsWith("%")) return new URLSearchParams(`=${code}`).get("") ?? "";
  return String.fromCharCode(Number(code.replace(/^\\u|^&#x/i, "0x").replace(/^&#|;$/g, "")));
}
