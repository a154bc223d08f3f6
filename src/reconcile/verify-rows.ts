/** Sorts the rows of a statement by the record that they name. */
import { CsvError } from "../csv/read.ts";
import { SEPARATORS } from "../csv/separators.ts";
import { foldedValue, meaningOfValue } from "./conditions.ts";
import { digitsLost, namedNote, type Place, unexplainedNote } from "./evidence.ts";
import { cutOff, ExportReader } from "./export-reader.ts";
import type { Cell, Columns, ExportRow, ExportRows } from "./export-rows.ts";
import { detached, type ExportFile } from "./files.ts";
import { FirstVisits } from "./first-visits.ts";
import type { FileStart } from "./mentions.ts";
import { append, KeyIndex, type KeyOptions, namesOf, newFormsOf, SHORT_NUMBER } from "./record-keys.ts";
import { isErrorValue, isScientific, unwrapped } from "./spreadsheet.ts";
import { roleOf } from "./status-columns.ts";
import { type History, LOOKUPS_MAX } from "./verify-records.ts";
import { PossibleReturns } from "./verify-returns.ts";
import type { RowCounts } from "./verify-verdict.ts";

/** Limits the memory. So many rows without a record are a mistake in the options. */
const STRAY_ROWS_MAX = 100_000;
const CELL_SHOWN_MAX = 512;
const OTHER_KIND =
  "a row of another kind has this key, so it may be a return. If so, amend the record as failed. " +
  "If it is a fee, name its kind with --ignore-where instead";
const EARLIER_REFERENCE = "this looks like a reference of ours, so it may return an earlier payment. Raise the margin";
/** A downstream key, whole or at the length of a reference. */
const REFERENCE = /(?<![a-z\d])(?=\d*[a-f])(?:[\da-f]{64}|[\da-f]{35}|[\da-f]{18})(?![a-z\d])/gi;
const ANY_SEPARATOR = new RegExp(`[${Object.values(SEPARATORS).join("")}]`);

export interface Row {
  /** Such as `row 7`. */
  readonly place: string;
  readonly meaning: keyof RowCounts;
  /** Why it is undecided. */
  readonly note?: string;
  /** It is of another kind, and may be a return. */
  readonly isOther?: true;
  /** Empty cells, which make it undecided if their columns turn out to be statuses. */
  readonly empty?: readonly Cell[];
}

export interface Subject extends History {
  readonly number: number;
  readonly isCounted: true;
  readonly rows: Row[];
  /** A row names it together with other records. */
  isAmbiguous: boolean;
}

export class StatementRows {
  readonly reader: ExportReader;
  readonly subjects: readonly Subject[];
  /** By their key cell: the rows that name no record. */
  readonly strays = new Map<string, Row[]>();
  /** By their key cell: the rows of other kinds. One may return a payment from before the period. */
  readonly others = new Map<string, Row[]>();
  /** The rows that have no key, name several records, or were not read as rows. */
  readonly loose: (Row & { readonly key: string })[] = [];
  hasMatch = false;
  /** The number of rows of other kinds whose key cell names no record. */
  otherRows = 0;
  /** Another column that names a record. It is only searched until the key column does. */
  otherColumn: string | undefined;
  readonly #index: KeyIndex<Subject>;
  readonly #options: Columns & KeyOptions;
  readonly #visits = new FirstVisits<Subject>();
  readonly #started = new Map<Subject, Map<string, { count: number; last: string }>>();
  /** Built only for a statement that needs it. */
  #returns: PossibleReturns | undefined;
  /** The first row of another kind with each text that looks like a reference, but names no record of the period. */
  readonly #references = new Map<string, string>();
  /** Those of the key cells that name a record by its downstream key. */
  readonly #referenceLengths = new Set<number>();
  #strayRows = 0;

  constructor(histories: readonly History[], options: Columns & KeyOptions, hasSeveralFiles: boolean) {
    this.#options = options;
    this.reader = new ExportReader(options, histories.length, hasSeveralFiles);
    this.subjects = histories.map(({ address, known }, number) => ({
      address,
      known,
      number,
      isCounted: true,
      rows: [],
      isAmbiguous: false,
    }));
    this.#index = new KeyIndex(this.subjects, ({ address }) => namesOf(newFormsOf(address, options.part)), options);
  }

  /** @throws {CsvError} */
  read(file: ExportFile, signal: AbortSignal | undefined): Promise<void> {
    return this.reader.read(file, (rows, start) => {
      for (const [at, line] of start.skipped.slice(0, -1).entries()) {
        this.#addHidden(line, this.reader.placeOf(file.name, at + 1), "is above the header");
      }
      return (row, place) => {
        signal?.throwIfAborted();
        for (const cell of row.cells) {
          const lineEnd = cell.indexOf("\n");
          if (lineEnd >= 0) this.#addHidden(cell.slice(lineEnd), place, "has a cell with several lines", row.key);
        }
        return this.#add(row, rows, place, start);
      };
    });
  }

  /** After the last file: adds the possible returns, and each try without an outcome, which may be a second payment. */
  end(): void {
    for (const { number, rows } of this.subjects) {
      const place = this.#returns?.placeOf(number);
      if (place !== undefined && !rows.some((row) => row.place === place)) rows.push(otherRow(place));
    }
    for (const [key, place] of this.#references) {
      const isOurs = this.#referenceLengths.has(key.length);
      if (isOurs) this.#addLoose({ key, place, meaning: "undecided", note: EARLIER_REFERENCE });
    }
    for (const [subject, byValue] of this.#started) {
      const tries = [...byValue.values()].reduce((most, one) => (one.count > most.count ? one : most));
      if (tries.count <= Math.max(1, subject.rows.length)) continue;
      const note = `${tries.count} tries were started, but fewer rows have an outcome`;
      subject.rows.push({ place: tries.last, meaning: "undecided", note });
    }
  }

  /** After the last file. */
  settled(row: Row): Row {
    const cell = row.empty?.find((one) => this.reader.counts(one));
    if (cell === undefined) return row;
    return { place: row.place, meaning: "undecided", note: unexplainedNote(cell, { text: row.place }) };
  }

  #add(row: ExportRow, rows: ExportRows, place: Place, start: FileStart): readonly Subject[] {
    const { key, items } = this.#index.match(row.key);
    const hasKey = items.length > 0 || (key !== "" && !isErrorValue(key));
    const isFooter = items.length === 0 && row.cells.length === 1 && rows.header.length > 1;
    if (row.isCutOff && !isFooter) throw cutOff(place);
    if (row.kind === "ignored") return [];
    if (items.length === 0 && isScientific(key)) throw digitsLost(place.row, "key", key);
    this.hasMatch ||= items.length > 0;
    if (items[0] !== undefined && key !== items[0].address.key) this.#referenceLengths.add(key.length);
    if (!this.hasMatch) this.otherColumn ??= rows.header.find((_, at) => this.#isKey(row.cells[at] ?? ""));
    const isTotal = !hasKey && row.meaning === "undecided" && rows.namedCells(row).every(({ value }) => value === "");
    const cell = () => detached(unwrapped(row.key).slice(0, CELL_SHOWN_MAX));
    // One credit may return several payments.
    if (row.kind === "other") this.#searchOther(row, place.text, start);
    if (isFooter || isTotal) this.#addHidden(row.cells.join("\t"), place, "has neither a key nor a status");
    else if (row.kind === "other" && items.length === 0) this.#addOther(hasKey ? cell() : "", place.text);
    else if (row.meaning === "started") this.#addStarted(items, rows.namedCells(row), place);
    else if (items.length > 1) {
      for (const subject of this.#visits.of(items, this)) subject.isAmbiguous = true;
      const note = `the key matches ${items.length} records`;
      this.#addLoose({ key: cell(), place: place.text, meaning: "undecided", note });
    } else if (items[0] !== undefined) items[0].rows.push(this.#rowOf(row, rows, place));
    else if (hasKey) {
      this.#countStray();
      append(this.strays, cell(), this.#rowOf(row, rows, place));
    } else this.#addLoose({ ...this.#rowOf(row, rows, place), key: "" });
    return items;
  }

  #addOther(key: string, place: string): void {
    this.otherRows++;
    if (key !== "" && this.others.size < LOOKUPS_MAX && !this.others.has(key)) this.others.set(key, [otherRow(place)]);
  }

  #searchOther({ cells }: ExportRow, place: string, start: FileStart): void {
    this.#returns ??= new PossibleReturns(this.subjects, this.#options.part);
    this.#returns.add(cells, place, start);
    for (const text of cells.flatMap((cell) => cell.match(REFERENCE) ?? [])) {
      const isNew = !this.#references.has(text) && this.#index.get(text.toLowerCase()).length === 0;
      if (isNew && this.#references.size < STRAY_ROWS_MAX) this.#references.set(detached(text), place);
    }
  }

  /** One try may have several rows, such as `received` and `sent`, so each value is counted by itself. */
  #addStarted(items: readonly Subject[], cells: readonly Cell[], place: Place): void {
    const [subject] = items;
    if (subject === undefined || items.length > 1) return;
    const byValue = this.#started.get(subject) ?? new Map();
    const value = cells.map((cell) => foldedValue(cell.value)).join("\0");
    byValue.set(detached(value), { count: (byValue.get(value)?.count ?? 0) + 1, last: place.text });
    this.#started.set(subject, byValue);
  }

  #rowOf(row: ExportRow, rows: ExportRows, place: Place): Row {
    if (row.kind === "other") return otherRow(place.text);
    const unexplained = rows.unexplainedCells(row);
    this.reader.addUnexplained(unexplained);
    const mayBeHarmless = rows.isUnsure && row.meaning === "happened";
    const counted = mayBeHarmless ? unexplained.filter(({ value }) => value !== "") : unexplained;
    const against = counted.find(({ column }) => roleOf(column) !== undefined) ?? counted[0];
    if (against !== undefined)
      return { place: place.text, meaning: "undecided", note: unexplainedNote(against, place) };
    if (row.meaning === "happened" || row.meaning === "failed") {
      return { place: place.text, meaning: row.meaning, ...(unexplained.length > 0 && { empty: unexplained }) };
    }
    return { place: place.text, meaning: "undecided", note: namedNote(rows, row, place) };
  }

  /** A wrong header, a second table or a stray quotation mark hides rows, which may be payments or returns. */
  #addHidden(text: string, place: Place, why: string, ownKey?: string): void {
    const isStatus = (cell: string) =>
      this.reader.named.some((named) => cell !== "" && meaningOfValue(named, foldedValue(cell)) !== "undecided");
    const isKey = (cell: string) => !ownKey?.includes(cell) && !SHORT_NUMBER.test(cell) && this.#index.get(cell).length;
    const isRow = (cells: readonly string[]) =>
      cells.some(isKey) || (cells.length > 1 && cells.some(isStatus) && cells.some((cell) => /\d/.test(cell)));
    if (!text.split("\n").some((line) => isRow(line.replaceAll('"', "").split(ANY_SEPARATOR)))) return;
    const note = `${place.text} ${why}, but may be a payment. Check the header row and the quotation marks`;
    this.#addLoose({ key: "", place: place.text, meaning: "undecided", note });
  }

  #isKey(cell: string): boolean {
    return !SHORT_NUMBER.test(cell) && this.#index.match(cell).items.length > 0;
  }

  #addLoose(row: Row & { readonly key: string }): void {
    this.#countStray();
    this.loose.push(row);
  }

  #countStray(): void {
    if (++this.#strayRows <= STRAY_ROWS_MAX) return;
    throw new CsvError(`over 100,000 rows name no single record. ${this.keyAdvice()}`);
  }

  keyAdvice(): string {
    const { otherColumn, hasMatch } = this;
    if (otherColumn !== undefined && !hasMatch) return `The column "${otherColumn}" has keys: pass it as --key-column`;
    return `Check that "${this.#options.keyColumn}" has your keys, and check --part, --key-in-text and the period`;
  }
}

function otherRow(place: string): Row {
  return { place, meaning: "undecided", note: OTHER_KIND, isOther: true };
}
