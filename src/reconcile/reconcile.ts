/** Compares unknown records with a provider's CSV export, for the CLI and the console. It changes nothing itself. */
import { CsvError, readCsv } from "../csv/read.ts";
import { onlyIfUnchanged, type Seen } from "./bulk.ts";
import { ChangedKeys } from "./changed-keys.ts";
import { downstreamKeyOf } from "./downstream-key.ts";
import { type Columns, type ExportRow, ExportRows } from "./export-rows.ts";
import { FirstRows } from "./first-rows.ts";
import { isScientific, unwrapped } from "./spreadsheet.ts";

export const TOMBSTONE_MS_DEFAULT = 30 * 86_400_000;
/** Most repeated keys that are listed. All are counted. */
const REPEATED_LISTED_MAX = 10_000;

/** Show this before records are resolved. */
export const SKIPPED_WORK_WARNING =
  "Whatever the effect does after the provider call, such as saving the charge or sending a receipt, will not run.";

export interface ReconcileOptions extends Columns {
  /** The part that the effect passed to `downstreamKeyOf`, if any. */
  readonly part?: string | undefined;
}

export interface Found {
  readonly record: Seen;
  readonly row: number;
  /** The cell of the result column; empty if there is none. */
  readonly result: string;
}

export interface Noted {
  readonly record: Seen;
  readonly note: string;
}

export interface RepeatedKey {
  readonly key: string;
  readonly firstRow: number;
  readonly lastRow: number;
  readonly count: number;
}

export interface Reconciliation {
  readonly rows: number;
  /** Number of rows that match the conditions and have a key. */
  readonly selectedRows: number;
  /** Unknown records that the provider has. Only these are resolved. */
  readonly found: readonly Found[];
  /** Unknown records that the file lacks. The note is empty unless the conditions excluded their row. */
  readonly missing: readonly Noted[];
  /** Unknown records about which the file proves nothing, and other unfinished ones that it has. The note says why. */
  readonly undecided: readonly Noted[];
  /** Keys in more than one selected row: possible double charges. */
  readonly repeated: readonly RepeatedKey[];
  /** Number of selected rows whose key an earlier one has. */
  readonly repeatedRows: number;
  readonly warnings: readonly string[];
}

/** What the file says about one record. */
interface Evidence {
  readonly record: Seen;
  found?: Found;
  doubt?: string;
  excludedRow?: number;
}

/**
 * @param records all unfinished records of the operation. Those that are not unknown are never in `found`.
 * @throws {CsvError}
 */
export async function reconcile(
  records: readonly Seen[],
  file: AsyncIterable<Uint8Array>,
  options: ReconcileOptions,
): Promise<Reconciliation> {
  const comparison = new Comparison(records, options.part);
  let exported: ExportRows | undefined;
  for await (const rows of readCsv(file, options.keyColumn)) {
    for (const row of rows) {
      if (exported === undefined) exported = new ExportRows(row.cells, options);
      else comparison.add(exported.read(row));
    }
  }
  const result = comparison.end();
  if (exported !== undefined && options.where?.length && result.rows > 0 && result.selectedRows === 0) {
    throw exported.noRowSelected();
  }
  return { ...result, warnings: warningsOf(result, exported?.unusedStatusColumn) };
}

/** The Resolve request for a record that the provider has, without the tombstone. */
export function resolutionOf({ record, row, result }: Found, { reason, actor }: { reason: string; actor: string }) {
  // A size without a body means "not kept". An empty result would be replayed as if the effect had returned nothing.
  const stored =
    result === ""
      ? { bodySize: "1" }
      : { body: new TextEncoder().encode(JSON.stringify(result)), contentType: "application/json" };
  const audited = { reason: `${reason} (row ${row} of the export)`, actor };
  return { ...onlyIfUnchanged(record), ...audited, resolution: "SUCCEEDED", result: stored } as const;
}

class Comparison {
  readonly #all: readonly Evidence[];
  readonly #byKey: Map<string, Evidence[]>;
  readonly #changedKeys: ChangedKeys;
  readonly #firstRows = new FirstRows();
  readonly #repeated = new Map<number, RepeatedKey>();
  readonly #counts = { rows: 0, selectedRows: 0, repeatedRows: 0 };

  constructor(records: readonly Seen[], part: string | undefined) {
    this.#all = records.map((record) => ({ record }));
    this.#byKey = Map.groupBy(this.#all, ({ record }) => record.address.key);
    this.#changedKeys = new ChangedKeys(this.#byKey.keys());
    for (const evidence of this.#all) {
      const key = downstreamKeyOf(evidence.record.address, part);
      this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), evidence]);
    }
  }

  add(row: ExportRow | undefined): void {
    if (row === undefined) return;
    this.#counts.rows++;
    const key = this.#byKey.has(row.key) ? row.key : unwrapped(row.key);
    if (key === "") return;
    const matches = this.#byKey.get(key) ?? [];
    if (matches.length === 0 && isScientific(key)) throw digitsLost(row.number, "key", key);
    if (matches.length > 0 && row.isCutOff) {
      throw new CsvError(`the file ends in the middle of row ${row.number}: download it again`);
    }
    this.#changedKeys.add(key, row);
    for (const evidence of matches) this.#note(evidence, row, matches.length);
    if (row.isSelected) this.#count(key, row.number);
  }

  end(): Omit<Reconciliation, "warnings"> {
    const doubts = this.#changedKeys.doubts();
    const [found, missing, undecided]: [Found[], Noted[], Noted[]] = [[], [], []];
    for (const { record, ...evidence } of this.#all) {
      const doubt = evidence.doubt ?? doubts(record.address.key, evidence.found !== undefined);
      if (record.state !== "UNKNOWN") {
        // Unreported, it would be retried with the records that the provider does not have.
        if (evidence.found !== undefined) undecided.push({ record, note: doubt ?? notUnknown(evidence.found) });
        continue;
      }
      const excluded = `row ${evidence.excludedRow} has this key, but does not match the conditions`;
      if (doubt !== undefined) undecided.push({ record, note: doubt });
      else if (evidence.found !== undefined) found.push(evidence.found);
      else missing.push({ record, note: evidence.excludedRow === undefined ? "" : excluded });
    }
    return { ...this.#counts, found, missing, undecided, repeated: [...this.#repeated.values()] };
  }

  #note(evidence: Evidence, { number: row, isSelected, failure, result: cell }: ExportRow, matches: number): void {
    if (!isSelected) {
      evidence.excludedRow ??= row;
      return;
    }
    const result = detached(unwrapped(cell));
    if (isScientific(result)) throw digitsLost(row, "result", result);
    evidence.found ??= { record: evidence.record, row, result };
    if (matches > 1) evidence.doubt ??= `the key in row ${row} matches ${matches} records`;
    else if (failure !== undefined) {
      const status = `${failure.column.trim()} "${failure.value.trim().slice(0, 60)}"`;
      evidence.doubt ??= detached(`row ${row} has ${status}: select the successful rows by that column`);
    } else if (evidence.found.result !== result) {
      evidence.doubt ??= `rows ${evidence.found.row} and ${row} have this key with different results`;
    }
  }

  #count(key: string, row: number): void {
    this.#counts.selectedRows++;
    const firstRow = this.#firstRows.add(key, row);
    if (firstRow === row) return;
    this.#counts.repeatedRows++;
    const before = this.#repeated.get(firstRow);
    if (before === undefined && this.#repeated.size >= REPEATED_LISTED_MAX && !this.#byKey.has(key)) return;
    const count = (before?.count ?? 1) + 1;
    this.#repeated.set(firstRow, { key: before?.key ?? detached(key), firstRow, lastRow: row, count });
  }
}

/** Copies a cell. The cell itself is a slice that would keep its whole piece of the file in memory. */
function detached(cell: string): string {
  return JSON.parse(JSON.stringify(cell));
}

function notUnknown({ record, row }: Found): string {
  const advice =
    record.state === "IN_PROGRESS"
      ? "in progress: compare again after its attempt has ended"
      : `${record.state.toLowerCase().replace("_", "-")}: a retry may repeat the effect, so resolve it by its key`;
  return `row ${row} has this key, but the record is ${advice}`;
}

function digitsLost(row: number, what: string, cell: string): CsvError {
  const cause = `row ${row} has the ${what} ${cell}: a spreadsheet has read it as a number and dropped digits`;
  return new CsvError(`${cause}. Use the provider's original file, or import that column as text`);
}

function warningsOf(result: Omit<Reconciliation, "warnings">, statusColumn: string | undefined): string[] {
  const { rows, found, missing, undecided } = result;
  const warnings: string[] = [];
  if (rows === 0) warnings.push("The file has no rows below its header.");
  else if (missing.length > 0 && found.length + undecided.length === 0) {
    warnings.push("No row matches an unknown record. Check the key column, and the period that the file covers.");
  }
  if (statusColumn !== undefined) {
    const fix = `If the file includes failed operations, select the successful ones by "${statusColumn.trim()}".`;
    warnings.push(`Every selected row counts as a success. ${fix}`);
  }
  return warnings;
}
