/**
 * Finds the inner calls that an export may have under the key of their outer record. Such a row prevents a release,
 * but proves no success, because an outer record can make several calls.
 */
import type { Seen } from "./bulk.ts";
import { ChangedKeys, type Doubt, type Subject, similarKeysOf } from "./changed-keys.ts";
import type { NamedValues } from "./conditions.ts";
import type { ExportRows } from "./export-rows.ts";
import { OtherColumns, type SearchedRow } from "./other-columns.ts";
import { formsOf, KeyIndex, type KeyOptions } from "./record-keys.ts";

export class OuterKeys {
  /** By the JSON of their addresses. */
  readonly #outer = new Map<string, Subject>();
  readonly #firstRows = new Map<Subject, string>();
  readonly #index: KeyIndex<Subject>;
  readonly #changedKeys: ChangedKeys;
  readonly #otherColumns: OtherColumns;

  constructor(records: readonly Seen[], options: KeyOptions) {
    for (const { parent: address } of records) {
      if (address === undefined) continue;
      const forms = formsOf(address, options.part);
      this.#outer.set(JSON.stringify(address), { record: { address }, forms, hasRow: false });
    }
    const subjects = [...this.#outer.values()];
    const similar = similarKeysOf(subjects);
    this.#index = new KeyIndex(subjects, ({ forms }) => forms.exact, options);
    this.#changedKeys = new ChangedKeys(subjects, similar, options);
    this.#otherColumns = new OtherColumns(this.#index, similar, options);
  }

  startFile(rows: ExportRows, named: readonly NamedValues[]): void {
    this.#otherColumns.startFile(rows, named);
  }

  add(keyCell: string, row: SearchedRow): void {
    // The row of one inner call says nothing about the others.
    if (this.#outer.size === 0 || row.owners.some(({ record }) => record.parent)) return;
    const { key, items, text } = this.#index.match(keyCell);
    for (const outer of items) if (!this.#firstRows.has(outer)) this.#firstRows.set(outer, row.place);
    const owners = [...row.owners, ...items];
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
      if (!row && !absence(outer) && !this.#otherColumns.doubt(outer)) return undefined;
      const has = row ? `${row} has` : "a row may have";
      return { note: `${has} the key of its outer record, ${outer.record.address.key}, which can make several calls` };
    };
  }
}
