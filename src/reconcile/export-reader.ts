/** Reads the rows of an export's files, and finds its status columns. `reconcile` and `verify` both read through it. */
import { CsvError, foldedName } from "../csv/read.ts";
import { SEPARATORS } from "../csv/separators.ts";
import { foldedValue, hasPair, type NamedValues, namedValues, undecidedPairs } from "./conditions.ts";
import type { Place } from "./evidence.ts";
import { type Cell, type Columns, type ExportRow, ExportRows } from "./export-rows.ts";
import { type ExportFile, type ReadFile, readFile } from "./files.ts";
import type { FileStart } from "./mentions.ts";
import { RepeatedKeys } from "./repeated-keys.ts";
import { isPlainSuccess, isTypeColumn, type Role, roleOf, roleOfValues } from "./status-columns.ts";
import { type ColumnValues, type Counted, ValueCounts } from "./value-counts.ts";

const VALUES_SHOWN_MAX = 8;

interface ComparedFile extends ReadFile {
  readonly name: string;
  readonly rows: number;
}

export interface ReadExport {
  readonly files: readonly ComparedFile[];
  readonly rows: number;
  /** The values of every column. */
  readonly columns: readonly ColumnValues[];
  /** Those of the columns that have a condition or may be a status. */
  readonly statuses: readonly ColumnValues[];
  /** Those of the statuses that are known as such: by their name, their values or a condition. */
  readonly knownStatuses: readonly ColumnValues[];
  /** Those that may change the meaning of a row, but lack a condition. Any of them prevents applying the result. */
  readonly unnamedStatuses: readonly ColumnValues[];
  /** Records are undecided because of columns that are not known as statuses, so `allSucceeded` may be right. */
  readonly hasUnknownColumns: boolean;
}

/** @returns the records that the row names */
type AddRow = (row: ExportRow, place: Place) => readonly Counted[];

export class ExportReader {
  readonly named: readonly NamedValues[];
  readonly repeated = new RepeatedKeys();
  readonly #options: Columns;
  readonly #hasSeveralFiles: boolean;
  readonly #values: ValueCounts;
  readonly #files: ComparedFile[] = [];
  /** By folded name: a cell of each column that no condition covers, preferably one with a value. */
  readonly #unexplained = new Map<string, Cell>();
  #hasNamedRow = false;

  /** @param records how many are compared @throws {CsvError} */
  constructor(options: Columns, records: number, hasSeveralFiles: boolean) {
    this.named = namedValues(options);
    this.#options = options;
    this.#hasSeveralFiles = hasSeveralFiles;
    this.#values = new ValueCounts(records);
  }

  /** Passes on each row, except a repeated header and a row that an earlier file has. @throws {CsvError} */
  async read(file: ExportFile, open: (rows: ExportRows, start: FileStart) => AddRow): Promise<void> {
    const { name } = file;
    let count = 0;
    this.repeated.startFile(name);
    const read = await readFile(file, { column: this.#options.keyColumn }, (header, layout) => {
      const rows = new ExportRows(header, this.#options, this.named);
      const countValues = this.#values.counterFor(header);
      const separator = SEPARATORS[layout.separator];
      const add = open(rows, { file: name, header, skipped: [...layout.titles, header.join(separator)], separator });
      return (csvRow) => {
        const row = rows.read(csvRow);
        if (row === undefined) return;
        count++;
        const { number } = csvRow;
        if (this.#hasSeveralFiles && this.repeated.isInEarlierFile(row.cells, number)) return;
        const records = add(row, this.placeOf(name, number));
        this.#hasNamedRow ||= row.kind !== undefined || (row.meaning !== "undecided" && row.key.trim() !== "");
        if (!row.isCutOff) countValues(row.cells, records);
      };
    });
    this.#files.push({ name, ...read, rows: count });
  }

  placeOf(file: string, row: number): Place {
    return { file, row, text: `row ${row}${this.#hasSeveralFiles ? ` of ${file}` : ""}` };
  }

  /** Remembers the cells that leave a record undecided, so that their columns are shown. */
  addUnexplained(cells: readonly Cell[]): void {
    for (const cell of cells) {
      if (!this.#unexplained.get(foldedName(cell.column))?.value) this.#unexplained.set(foldedName(cell.column), cell);
    }
  }

  /** After the last file: whether a cell that no condition covers counts against its row. */
  counts({ column, value }: Cell): boolean {
    return value !== "" || roleOf(column) !== undefined || this.#values.hasSuccess(column);
  }

  /** @param hasSuccess a row was taken as a record's success @throws {CsvError} if no row matches the conditions */
  end(hasSuccess: boolean): ReadExport {
    const columns = this.#values.list(this.named, (column, value) => hasSuccess && this.#passes(column, value));
    const byValues = this.#columnsByValues(columns);
    // An export with only payments says nothing about refunds, so a success needs `where` even for a single type.
    const deciding = columns.filter((one) => byValues.includes(one) || (hasSuccess && this.#isType(one)));
    const isNamed = (column: string) => (hasSuccess ? this.#isSelecting(column) : this.#isNamed(column));
    const knownStatuses = columns.filter(
      (one) => this.#isNamed(one.column) || roleOf(one.column) !== undefined || deciding.includes(one),
    );
    // Beside a known status column, the names and descriptions of a wide export would only be noise.
    const hasRole = columns.some(({ column }) => roleOf(column) !== undefined);
    const statuses = columns.filter((one) => {
      const cell = hasRole ? undefined : this.#unexplained.get(foldedName(one.column));
      return knownStatuses.includes(one) || (cell !== undefined && this.counts(cell));
    });
    const rows = this.#files.reduce((sum, file) => sum + file.rows, 0);
    if (this.#options.where?.length && rows > 0 && !this.#hasNamedRow) {
      const named = statuses.filter(({ column }) => this.#isNamed(column));
      const seen = named.map((one) => `column "${one.column}" has values such as ${examplesOf(one)}`);
      throw new CsvError(`no row matches the conditions: ${seen.join("; ")}`);
    }
    return {
      files: this.#files,
      rows,
      columns,
      statuses,
      knownStatuses,
      unnamedStatuses: deciding.filter(({ column }) => !isNamed(column)),
      hasUnknownColumns: !hasRole && [...this.#unexplained.values()].some((cell) => this.counts(cell)),
    };
  }

  /** True if a row can count as happened with this folded value, although `where` does not name its column. */
  #passes(column: string, value: string): boolean {
    const { where = [], allSucceeded } = this.#options;
    if (hasPair(undecidedPairs(this.#options), [column, value]) || this.#isSelecting(column)) return false;
    return (allSucceeded && where.length === 0) || isPlainSuccess(column, value);
  }

  /** The columns whose values show a type. Also those that show a status, if only a type column is known by name. */
  #columnsByValues(columns: readonly ColumnValues[]): ColumnValues[] {
    const byName = new Set(columns.map(({ column }) => roleOf(column)));
    const wanted: readonly (Role | undefined)[] =
      byName.has("type") && !byName.has("status") ? ["type", "status"] : ["type"];
    return columns.filter(({ column, values, hasMore }) => {
      if (hasMore || foldedName(column) === foldedName(this.#options.keyColumn)) return false;
      return wanted.includes(roleOfValues(values.map(({ value }) => foldedValue(value))));
    });
  }

  #isType({ column, values, hasMore }: ColumnValues): boolean {
    if (hasMore || foldedName(column) === foldedName(this.#options.keyColumn)) return false;
    const folded = values.map(({ value }) => foldedValue(value));
    return isTypeColumn(column, folded);
  }

  /** True if `where` names the column. A condition on failures alone lets all of its other values count as happened. */
  #isSelecting(column: string): boolean {
    return this.named.some((named) => named.happened.size > 0 && foldedName(named.column) === foldedName(column));
  }

  #isNamed(column: string): boolean {
    return this.named.some((named) => foldedName(named.column) === foldedName(column));
  }
}

export function cutOff({ row }: Place): CsvError {
  return new CsvError(`the file ends in the middle of row ${row}: download it again`);
}

function examplesOf({ values }: ColumnValues): string {
  const shown = values.slice(0, VALUES_SHOWN_MAX).map(({ value }) => `"${value}"`);
  return shown.join(", ");
}
