/**
 * Finds the inner calls that an export may have under the key of their outer record. Such a row prevents a release,
 * but proves no success, because an outer record can make several calls.
 */
import type { Seen } from "./bulk.ts";
import { ChangedKeys, type Doubt, type Subject, similarKeysOf } from "./changed-keys.ts";
import type { NamedValues } from "./conditions.ts";
import type { ExportRows } from "./export-rows.ts";
import { FirstVisits } from "./first-visits.ts";
import { type FileStart, Mentions } from "./mentions.ts";
import { OtherColumns, type SearchedRow } from "./other-columns.ts";
import { formsOf, KeyIndex, type KeyOptions, namesOf } from "./record-keys.ts";

export class OuterKeys {
  /** By the JSON of their addresses. */
  readonly #outer = new Map<string, Subject>();
  readonly #firstRows = new Map<Subject, string>();
  readonly #index: KeyIndex<Subject>;
  readonly #changedKeys: ChangedKeys;
  readonly #otherColumns: OtherColumns;
  readonly #mentions: Mentions;
  readonly #visits = new FirstVisits<Subject>();
  readonly #hasInnerCall = new WeakMap<readonly Subject[], boolean>();

  constructor(records: readonly Seen[], options: KeyOptions) {
    for (const { parent: address } of records) {
      if (address === undefined) continue;
      const forms = formsOf(address, options.part);
      this.#outer.set(JSON.stringify(address), { record: { address }, forms, hasRow: false });
    }
    const subjects = [...this.#outer.values()];
    const similar = similarKeysOf(subjects);
    this.#index = new KeyIndex(subjects, ({ forms }) => namesOf(forms), options);
    this.#changedKeys = new ChangedKeys(subjects, similar, options);
    this.#otherColumns = new OtherColumns(this.#index, similar, options);
    this.#mentions = new Mentions(subjects, similar);
  }

  startFile(rows: ExportRows, named: readonly NamedValues[], start: FileStart): void {
    this.#otherColumns.startFile(rows, named);
    this.#mentions.startFile(start);
  }

  add(keyCell: string, row: SearchedRow): void {
    if (this.#outer.size === 0) return;
    const hasInnerCall = this.#hasInnerCall.get(row.owners) ?? row.owners.some(({ record }) => record.parent);
    this.#hasInnerCall.set(row.owners, hasInnerCall);
    // The row of one inner call says nothing about the others.
    if (hasInnerCall) return;
    const { key, items, text } = this.#index.match(keyCell);
    for (const outer of this.#visits.of(items, this)) {
      if (!this.#firstRows.has(outer)) this.#firstRows.set(outer, row.place);
    }
    // The row's own records are no outer ones here, so it only matters whether it has any.
    const owners = items.length > 0 ? items : row.owners;
    this.#mentions.addRow({ ...row, owners });
    this.#otherColumns.add({ ...row, owners });
    if (key !== "") this.#changedKeys.add(key, row.place, owners);
    if (text !== undefined) this.#changedKeys.addText(text, row.place, owners);
  }

  endFile(): void {
    this.#changedKeys.endFile();
    this.#otherColumns.endFile();
  }

  /** After the last file: returns a function that says why a record without a row must not be released, if so. */
  doubts(): (of: Subject) => Doubt | undefined {
    const { absence } = this.#changedKeys.doubts();
    return ({ record: { parent }, hasRow }) => {
      const outer = parent && this.#outer.get(JSON.stringify(parent));
      if (outer === undefined || hasRow) return undefined;
      const row = this.#firstRows.get(outer);
      if (!(row ?? absence(outer) ?? this.#otherColumns.doubt(outer) ?? this.#mentions.doubt(outer))) return undefined;
      const has = row ? `${row} has` : "a row may have";
      return { note: `${has} the key of its outer record, ${outer.record.address.key}, which can make several calls` };
    };
  }
}
