/** Finds keys outside the key column, which may be the wrong one for all rows or for those of one sales channel. */

import stripAnsi from "strip-ansi";
import { foldedName } from "../csv/read.ts";
import type { Doubt, Subject } from "./changed-keys.ts";
import { foldedValue, meaningOfValue, type NamedValues } from "./conditions.ts";
import type { ExportRows } from "./export-rows.ts";
import { detached } from "./files.ts";
import { type KeyIndex, type KeyOptions, optionsToMatch } from "./record-keys.ts";
import type { Similarity, SimilarKeys } from "./similar-keys.ts";
import { unwrapped, withoutNumberFormat } from "./spreadsheet.ts";
import { isAmountName, isId } from "./status-columns.ts";

/** Most cells of a column that are remembered because they resemble several keys. */
const SEARCHED_MAX = 1000;
/** Fewer characters occur in any id by chance. */
const DISTINCT_MIN = 4;
const DOWNSTREAM_KEY_LENGTH = 64;

const SHORT_NUMBER = /^\d{1,6}$/;
const NUMBER = /^[-+(]?\d[\d.,'’\s]*(E[+-]?\d\d?)?\)?$/i;
/** Has a currency sign or cents. `1002.00` is not among them, because a spreadsheet may have made it of a key. */
const MONEY = /^[-+(]?(\p{Sc}\s?-?\d[\d.,'’\s]*|\d[\d.,'’\s]*(\p{Sc}|[.,](?!00$)\d\d(\s?[A-Z]{3})?))\)?$/u;
const DATE = /\d{1,4}[-/.]\d\d?[-/.]\d{2,4}|\d\d?[- ]\p{L}{3}[- ]\d{2,4}|\p{L}{3} \d\d?, \d{4}/u;
const TIME = /\d\d?:\d\d(:\d\d(\.\d+)?)? ?([AP]M)? ?(Z|[A-Z]{3,4}|[+-]\d\d:?\d\d)?/;
const TIMESTAMP = new RegExp(`^(${DATE.source})?[ T,]*(${TIME.source})?$`, "iu");

interface Column {
  readonly name: string;
  readonly named: NamedValues | undefined;
  readonly hasAmountName: boolean;
  hasMoney: boolean;
  hasText: boolean;
  /** Hits in cells that are only a number. They count unless the column turns out to hold amounts. */
  readonly inNumbers: Map<Subject, Doubt>;
  /** Cells that would have many hits again. */
  readonly searched: Set<string>;
  /** The cell that was searched last. Most cells equal the one above them. */
  last: string;
}

/** The records whose key a cell contains, and those of whose key it is a part. A record may be listed twice. */
type Hits = Readonly<Record<"whole" | "partial", readonly Subject[]>>;

const NO_HITS: Hits = { whole: [], partial: [] };

export interface SearchedRow {
  readonly cells: readonly string[];
  /** Such as `row 7`. */
  readonly place: string;
  /** The records that its key cell names. */
  readonly owners: readonly Subject[];
  readonly hasFailed: boolean;
}

export class OtherColumns {
  readonly #index: KeyIndex<Subject>;
  readonly #similar: SimilarKeys<Subject>;
  readonly #options: KeyOptions;
  readonly #inOpenRows = new Map<Subject, Doubt>();
  readonly #inFailedRows = new Map<Subject, Doubt>();
  /** Undefined in place of the key column. */
  #columns: readonly (Column | undefined)[] = [];

  constructor(index: KeyIndex<Subject>, similar: SimilarKeys<Subject>, options: KeyOptions) {
    this.#index = index;
    this.#similar = similar;
    this.#options = options;
  }

  startFile({ header, keyIndex }: ExportRows, named: readonly NamedValues[]): void {
    const columnOf = (name: string): Column => ({
      name: name.trim(),
      named: named.find(({ column }) => foldedName(column) === foldedName(name)),
      hasAmountName: isAmountName(name),
      hasMoney: false,
      hasText: false,
      inNumbers: new Map(),
      searched: new Set(),
      last: "",
    });
    this.#columns = header.map((name, at) => (at === keyIndex ? undefined : columnOf(name)));
  }

  add(row: SearchedRow): void {
    for (let at = 0; at < this.#columns.length; at++) {
      const column = this.#columns[at];
      const cell = row.cells[at] ?? "";
      if (column === undefined || cell === column.last || cell === "") continue;
      if (column.searched.size === 0 || !column.searched.has(cell)) this.#addCell(cell, column, row);
    }
  }

  endFile(): void {
    for (const { inNumbers, hasMoney, hasText } of this.#columns.filter((one) => one !== undefined)) {
      if (hasMoney && !hasText) continue;
      for (const [subject, doubt] of inNumbers)
        if (!this.#inOpenRows.has(subject)) this.#inOpenRows.set(subject, doubt);
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    return this.#inOpenRows.get(subject) ?? (subject.hasRow ? undefined : this.#inFailedRows.get(subject));
  }

  #addCell(cell: string, column: Column, row: SearchedRow): void {
    const text = unwrapped(stripAnsi(cell));
    // Japanese and Chinese exports may have full-width digits.
    const plain = /[\uff00-\uffef]/.test(text) ? text.normalize("NFKC") : text;
    const isMoney = MONEY.test(plain);
    const isNumber = isMoney || NUMBER.test(plain);
    column.hasMoney ||= isMoney;
    column.hasText ||= !isNumber && /\p{L}/u.test(text);
    const exact = this.#index.get(text);
    if (exact.length > 0 && !SHORT_NUMBER.test(text)) {
      this.#keep(row.hasFailed ? this.#inFailedRows : this.#inOpenRows, exact, text, column, row);
    }
    if (row.hasFailed) return;
    const isStatus = column.named !== undefined && meaningOfValue(column.named, foldedValue(cell)) !== "undecided";
    const isSkipped = isStatus || isMoney || (isNumber && column.hasAmountName) || TIMESTAMP.test(plain);
    const { whole, partial } = isSkipped ? NO_HITS : this.#find(isNumber ? withoutNumberFormat(plain) : text);
    // A part that several keys share, such as a shop's number, is about none of them in particular.
    const isCommon = partial.some((subject) => subject !== partial[0]);
    const found = isCommon || partial.length === 0 ? whole : [...whole, ...partial];
    if (found.length > 0) {
      this.#keep(
        isNumber ? column.inNumbers : this.#inOpenRows,
        row.owners.length > 0 ? whole : found,
        text,
        column,
        row,
      );
    }
    // In a row without these owners, the same cell would count.
    if (row.owners.length > 0 && found.length + exact.length > 0) return;
    column.last = cell;
    if (isCommon && column.searched.size < SEARCHED_MAX) column.searched.add(detached(cell));
  }

  #keep(doubts: Map<Subject, Doubt>, found: readonly Subject[], text: string, column: Column, row: SearchedRow): void {
    for (const subject of found) {
      if (row.owners.includes(subject) || doubts.has(subject)) continue;
      const options = optionsToMatch(text, subject.forms, this.#options);
      const note = `${row.place} ${options ? "has" : "may have"} this key in another column, "${column.name}"`;
      doubts.set(subject, { note, hint: options && { ...options, keyColumn: column.name } });
    }
  }

  #find(text: string): Hits {
    const whole: Subject[] = [];
    const partial: Subject[] = [];
    const found = (subject: Subject, how: Similarity) => {
      if (how === "part") partial.push(subject);
      else if (how !== "cut" && !isInIdByChance(subject, text)) whole.push(subject);
    };
    // A word or a small count, such as `charge` or `2`, is a part of a key by chance.
    if (text.length >= DISTINCT_MIN && /\d/.test(text)) this.#similar.find(text, found);
    else this.#similar.findInside(text, found);
    return { whole, partial };
  }
}

/** True for the key `2` in `ch_2`. */
function isInIdByChance({ record, forms }: Subject, text: string): boolean {
  const isShort = (forms.bare ?? record.address.key).length < DISTINCT_MIN;
  return isShort && text.length < DOWNSTREAM_KEY_LENGTH && isId(text.toLowerCase());
}
