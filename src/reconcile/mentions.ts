/**
 * Finds keys anywhere in a file, whatever its rows and columns were taken for. This is the last check before a release:
 * a wrong header, separator or key column may hold a record, but cannot free it.
 */
import stripAnsi from "strip-ansi";
import type { Doubt, Subject } from "./changed-keys.ts";
import { CutReferences } from "./cut-references.ts";
import { FirstVisits } from "./first-visits.ts";
import { HiddenKeys } from "./hidden-keys.ts";
import { KeyFilter } from "./key-filter.ts";
import { KeySearch } from "./key-search.ts";
import type { SearchedRow } from "./other-columns.ts";
import { keysOf, SHORT_NUMBER } from "./record-keys.ts";
import { ShortKeys } from "./short-keys.ts";
import { LIMIT_MIN, mayBePart, type SimilarKeys, soleItem } from "./similar-keys.ts";
import { SpreadsheetKeys } from "./spreadsheet-keys.ts";

/** A shorter key occurs inside other words by chance. */
const DISTINCT_MIN = 6;

export interface FileStart {
  readonly file: string;
  readonly header: readonly string[];
  /** The text of each row up to the header, which is the last. */
  readonly skipped: readonly string[];
  readonly separator: string;
}

export class Mentions {
  readonly #similar: SimilarKeys<Subject>;
  readonly #keys: ReadonlySet<string>;
  readonly #search: KeySearch;
  readonly #shortKeys: ShortKeys;
  readonly #references: CutReferences;
  readonly #hidden: HiddenKeys;
  /** Lacks the short numbers, whose digits most rows have inside an amount or a date. */
  readonly #filter = new KeyFilter();
  readonly #visits = new FirstVisits<Subject>();
  /** By key. */
  readonly #inRows = new Map<string, Doubt>();
  readonly #inSkipped = new Map<string | Subject, Doubt>();
  readonly #inSkippedNumbers: SpreadsheetKeys;
  #separator = "";
  /** Set if a key contains the file's separator, and so may be split over several cells. */
  #joiner: string | undefined;
  #above: readonly string[] = [];

  /** @param areMany see {@link CutReferences} */
  constructor(subjects: readonly Subject[], similar: SimilarKeys<Subject>, areMany = false) {
    this.#similar = similar;
    this.#keys = new Set(subjects.flatMap(({ forms }) => keysOf(forms)));
    this.#shortKeys = new ShortKeys(this.#keys);
    this.#references = new CutReferences(subjects, areMany);
    this.#hidden = new HiddenKeys(similar, this.#references);
    this.#inSkippedNumbers = new SpreadsheetKeys(this.#keys);
    this.#search = new KeySearch(this.#keys);
    for (const key of this.#keys) if (!SHORT_NUMBER.test(key)) this.#filter.add(key, key.length);
  }

  startFile({ file, header, skipped, separator }: FileStart): void {
    this.#shortKeys.startFile(header);
    this.#hidden.startFile(header);
    this.#separator = separator;
    this.#joiner = [...this.#keys].some((key) => key.includes(separator)) ? separator : undefined;
    for (const [at, line] of skipped.entries()) {
      const role =
        at + 1 === skipped.length ? "was read as the header" : `is above the header in row ${skipped.length}`;
      const note = `row ${at + 1} of ${file} has this key, but ${role}. Check the header row`;
      const keep = (found: string | Subject) => this.#inSkipped.has(found) || this.#inSkipped.set(found, { note });
      const text = stripAnsi(line);
      const row = { cells: [text], place: `row ${at + 1} of ${file}`, owners: [], hasFailed: false };
      this.#references.add(row);
      this.#hidden.add(row);
      for (const one of new Set([line, text, text.replaceAll('""', '"')])) this.#find(one, keep);
      for (const subjects of this.#similar.inside(text)) for (const one of this.#visits.of(subjects, this)) keep(one);
      for (const cell of text.split(separator)) this.#findChanged(cell.replaceAll('"', "").trim(), keep);
    }
  }

  /** Any skipped cell may have been a key cell, which was cut or lost its zeros. */
  #findChanged(cell: string, keep: (found: string | Subject) => void): void {
    if (!mayBePart(cell)) return;
    for (const key of this.#inSkippedNumbers.keysLike(cell)) keep(key);
    const parts: (readonly Subject[])[] = [];
    this.#similar.find(cell, (subjects, how) => {
      if (how === "part" || (how === "cut" && cell.length < LIMIT_MIN)) parts.push(subjects);
      else for (const subject of this.#visits.of(subjects, this)) keep(subject);
    });
    // A part that several keys share, such as a year, is about none of them in particular.
    const subject = soleItem(parts);
    if (subject !== undefined) keep(subject);
  }

  addRow(row: SearchedRow): void {
    const { cells, place } = row;
    this.#shortKeys.add(row);
    this.#references.add(row);
    this.#hidden.add(row);
    const texts = this.#joiner === undefined ? cells : [cells.join(this.#joiner)];
    for (let at = 0; at < texts.length; at++) {
      if (texts[at] === this.#above[at]) continue;
      const text = stripAnsi(texts[at] ?? "");
      this.#findInSwallowedRows(text, place);
      this.#filter.read(text);
      if (!this.#filter.mayContainKey()) continue;
      this.#find(text, (key) => {
        if (SHORT_NUMBER.test(key) || this.#inRows.has(key)) return;
        this.#inRows.set(key, { note: `${place} has this key, but not alone in the key column`, place });
      });
    }
    this.#above = texts;
  }

  /** After a stray quotation mark, a cell has the following rows, and one of them may be a success. */
  #findInSwallowedRows(cell: string, place: string): void {
    const lineEnd = cell.indexOf("\n");
    if (lineEnd < 0 || !cell.includes(this.#separator, lineEnd)) return;
    const note = `${place} has this key in a cell with several lines, which may be rows. Check its quotation marks`;
    this.#find(cell.slice(lineEnd), (key) => this.#inSkipped.has(key) || this.#inSkipped.set(key, { note, place }));
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    const keys = keysOf(subject.forms);
    const skipped = [...keys, subject].map((one) => this.#inSkipped.get(one));
    const inRows = subject.hasRow ? [] : keys.map((key) => this.#inRows.get(key));
    const found = [...skipped, ...inRows].find((doubt) => doubt !== undefined);
    return found ?? this.#shortKeys.doubt(subject) ?? this.#references.doubt(subject) ?? this.#hidden.doubt(subject);
  }

  #find(text: string, found: (key: string) => void): void {
    const keys = this.#search.find(text, ({ length }, from) => {
      const continues = length < DISTINCT_MIN ? continuesWord : continuesNumber;
      return !continues(text, from) && !continues(text, from + length);
    });
    for (const key of keys) found(key);
  }
}

/** True between the last two characters of `order-17`, which is not about `order-1`. */
function continuesNumber(text: string, at: number): boolean {
  return isDigit(text.charCodeAt(at - 1)) && isDigit(text.charCodeAt(at));
}

function continuesWord(text: string, at: number): boolean {
  const isInWord = (code: number) => isDigit(code) || ((code | 0x20) >= 0x61 && (code | 0x20) <= 0x7a);
  return isInWord(text.charCodeAt(at - 1)) && isInWord(text.charCodeAt(at));
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}
