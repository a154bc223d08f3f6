/** Finds a key that a row has only once a cell is decoded, joined with the next one, or cut from its label. */
import type { Doubt, Subject } from "./changed-keys.ts";
import type { CutReferences } from "./cut-references.ts";
import { FirstVisits } from "./first-visits.ts";
import type { SearchedRow } from "./other-columns.ts";
import type { SimilarKeys } from "./similar-keys.ts";
import { isAmountName } from "./status-columns.ts";

/** Banks wrap a text into columns of 27 or 35 characters. A shorter cell without a space is a value of its own. */
const FULL_CELL_MIN = 18;
/** Those of URLs, JSON and XML. */
const ESCAPES = /(?:%[\da-f]{2})+|\\u[\da-f]{4}|&#(?:\d{1,5}|x[\da-f]{1,4});|&amp;/gi;
/** An unfinished escape or character, and the break after it. */
const WRAPPED_ESCAPE = /(%(?:25)?(?:[\da-f]?|[\da-f]{2}(?=\s\s?%))|\\u?[\da-f]{0,3}|&#?\w{0,5})\s\s?/gi;
/** The end of a line in MT940, such as `?21`, in JSON, and between two elements of XML. */
const LINE_ENDS = /\?\d\d|\\[nr]|<\/[\w:]{1,32}>\s{0,64}<[\w:]{1,32}>/g;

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
      const isText = cell.length >= FULL_CELL_MIN || cell.includes(" ");
      const next = (isText && !this.#isAmount[at + 1] && row.cells[at + 1]) || "";
      const texts = [...readingsOf(cell), ...(next === "" ? [] : readingsOf(`${cell}${next}`))];
      if (next !== "") this.#references.addSplit(cell, next, row);
      const decoded = texts.filter((text) => text !== cell && text !== `${cell}${next}`);
      if (decoded.length > 0) this.#references.add({ ...row, cells: decoded });
      this.#search(texts, [cell, next], row);
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    return this.#doubts.open.get(subject) ?? (subject.hasRow ? undefined : this.#doubts.failed.get(subject));
  }

  /** Keys that `sources` have too are left to the searches that know their columns. */
  #search(texts: readonly string[], sources: readonly string[], row: SearchedRow): void {
    const found = new Set(texts.flatMap((text) => [...this.#similar.inside(text, true)]));
    if (found.size === 0) return;
    for (const source of sources) for (const subjects of this.#similar.inside(source)) found.delete(subjects);
    const doubts = this.#doubts[row.hasFailed ? "failed" : "open"];
    const note = `${row.place} may have this key, encoded, wrapped or joined to another word`;
    for (const subjects of found) {
      for (const subject of this.#visits.of(subjects, doubts, row.owners)) {
        if (!doubts.has(subject)) doubts.set(subject, { note, place: row.place });
      }
    }
  }
}

/** The text without its codes. A line may end within an escape, and a URL may be encoded twice. */
function readingsOf(cell: string): string[] {
  if (!/[%\\&?<]/.test(cell)) return [cell];
  const text = cell.replace(LINE_ENDS, " ");
  const texts = /[%\\&]/.test(text) ? [text, text.replace(WRAPPED_ESCAPE, "$1")] : [text];
  return [...new Set(texts.map((one) => one.replace(ESCAPES, unescaped).replace(ESCAPES, unescaped)))];
}

function unescaped(code: string): string {
  if (code === "&amp;") return "&";
  if (code.startsWith("%")) return new URLSearchParams(`=${code}`).get("") ?? "";
  return String.fromCharCode(Number(code.replace(/^\\u|^&#x/i, "0x").replace(/^&#|;$/g, "")));
}
