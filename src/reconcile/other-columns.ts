/** Finds keys outside the key column, which may be the wrong one for all rows or for those of one sales channel. */

import stripAnsi from "strip-ansi";
import { foldedName } from "../csv/read.ts";
import type { Doubt, Subject } from "./changed-keys.ts";
import { foldedValue, meaningOfValue, type NamedValues } from "./conditions.ts";
import type { ExportRows } from "./export-rows.ts";
import { FirstVisits } from "./first-visits.ts";
import { DATE, TIME } from "./numbers.ts";
import { type KeyIndex, type KeyOptions, optionsToMatch, SHORT_NUMBER } from "./record-keys.ts";
import { mayBePart, type Similarity, type SimilarKeys, soleItem } from "./similar-keys.ts";
import { unwrapped, withoutNumberFormat } from "./spreadsheet.ts";
import { isAmountName, isId } from "./status-columns.ts";

/** Fewer characters occur in any id by chance. */
const DISTINCT_MIN = 4;
const DOWNSTREAM_KEY_LENGTH = 64;

const NUMBER = /^[-+(]?\d[\d.,'’\s]*(E[+-]?\d\d?)?\)?$/i;
/** Has a currency sign or cents. `1002.00` is not among them, because a spreadsheet may have made it of a key. */
const MONEY = /^[-+(]?(\p{Sc}\s?-?\d[\d.,'’\s]*|\d[\d.,'’\s]*(\p{Sc}|[.,](?!00$)\d\d(\s?[A-Z]{3})?))\)?$/u;
const TIMESTAMP = new RegExp(`^(${DATE.source})?[ T,]*(${TIME.source})?$`, "iu");

interface Column {
  readonly name: string;
  readonly named: NamedValues | undefined;
  readonly hasAmountName: boolean;
  hasMoney: boolean;
  hasText: boolean;
  /** Hits in cells that are only a number. They count unless the column turns out to hold amounts. */
  readonly inNumbers: Doubts;
  /** The cell that was searched last. Most cells equal the one above them. */
  last: string;
}

/** By whether their row failed. */
type Doubts = Readonly<Record<"open" | "failed", Map<Subject, Doubt>>>;

/** The records whose key a cell contains, and those of whose key it is a part. A record may be listed twice. */
type Hits = Readonly<Record<"whole" | "partial", readonly (readonly Subject[])[]>>;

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
  readonly #doubts: Doubts = { open: new Map(), failed: new Map() };
  readonly #visits = new FirstVisits<Subject>();
  /** Those in which short keys were passed over. */
  readonly #visitsOfIds = new FirstVisits<Subject>();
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
      inNumbers: { open: new Map(), failed: new Map() },
      last: "",
    });
    this.#columns = header.map((name, at) => (at === keyIndex ? undefined : columnOf(name)));
  }

  add(row: SearchedRow): void {
    for (let at = 0; at < this.#columns.length; at++) {
      const column = this.#columns[at];
      const cell = row.cells[at] ?? "";
      if (column !== undefined && cell !== column.last && cell !== "") this.#addCell(cell, column, row);
    }
  }

  endFile(): void {
    for (const { inNumbers, hasMoney, hasText } of this.#columns.filter((one) => one !== undefined)) {
      if (hasMoney && !hasText) continue;
      for (const kind of ["open", "failed"] as const) {
        const doubts = this.#doubts[kind];
        for (const [subject, doubt] of inNumbers[kind]) if (!doubts.has(subject)) doubts.set(subject, doubt);
      }
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    return this.#doubts.open.get(subject) ?? (subject.hasRow ? undefined : this.#doubts.failed.get(subject));
  }

  #addCell(cell: string, column: Column, row: SearchedRow): void {
    const text = unwrapped(stripAnsi(cell));
    // Japanese and Chinese exports may have full-width digits.
    const plain = /[\uff00-\uffef]/.test(text) ? text.normalize("NFKC") : text;
    const isMoney = MONEY.test(plain);
    const isNumber = isMoney || NUMBER.test(plain);
    column.hasMoney ||= isMoney;
    column.hasText ||= !isNumber && /\p{L}/u.test(text);
    const kind = row.hasFailed ? "failed" : "open";
    const exact = this.#index.get(text);
    if (exact.length > 0 && !SHORT_NUMBER.test(text)) {
      this.#keep(this.#doubts[kind], this.#visits.of(exact, this.#doubts[kind], row.owners), text, column, row);
    }
    const isStatus = column.named !== undefined && meaningOfValue(column.named, foldedValue(cell)) !== "undecided";
    const isSkipped = isStatus || isMoney || (isNumber && column.hasAmountName) || TIMESTAMP.test(plain);
    const { whole, partial } = isSkipped ? NO_HITS : this.#find(isNumber ? withoutNumberFormat(plain) : text);
    const doubts = (isNumber ? column.inNumbers : this.#doubts)[kind];
    for (const subjects of whole) {
      const isInId = text.length < DOWNSTREAM_KEY_LENGTH && isId(text.toLowerCase());
      const found = (isInId ? this.#visitsOfIds : this.#visits).of(subjects, doubts, row.owners);
      this.#keep(doubts, isInId ? found.filter(isDistinct) : found, text, column, row);
    }
    // A part that several keys share, such as a shop's number, is about none of them in particular.
    const sole = soleItem(partial);
    const isOpen = !row.hasFailed && row.owners.length === 0;
    if (sole !== undefined && isOpen) this.#keep(doubts, [sole], text, column, row);
    // In a row that did not fail, or lacks these owners, the same cell would count for more.
    if (isOpen || (sole === undefined && whole.length + exact.length === 0)) column.last = cell;
  }

  #keep(doubts: Map<Subject, Doubt>, found: readonly Subject[], text: string, column: Column, row: SearchedRow): void {
    for (const subject of found) {
      if (doubts.has(subject)) continue;
      const options = optionsToMatch(text, subject.forms, this.#options);
      const note = `${row.place} ${options ? "has" : "may have"} this key in another column, "${column.name}"`;
      doubts.set(subject, { note, hint: options && { ...options, keyColumn: column.name } });
    }
  }

  #find(text: string): Hits {
    const whole: (readonly Subject[])[] = [];
    const partial: (readonly Subject[])[] = [];
    const found = (subjects: readonly Subject[], how: Similarity) => {
      if (how !== "cut") (how === "part" ? partial : whole).push(subjects);
    };
    // A small count is a part of a key by chance.
    if (text.length >= DISTINCT_MIN && mayBePart(text)) this.#similar.find(text, found);
    else this.#similar.findInside(text, found);
    return { whole, partial };
  }
}

/** False for the key `2`, which is in the id `ch_2` by chance. */
function isDistinct({ record, forms }: Subject): boolean {
  return (forms.bare ?? record.address.key).length >= DISTINCT_MIN;
}
