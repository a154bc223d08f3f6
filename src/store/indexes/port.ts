/** The indexes for operators: named, sorted sets of text rows. Each shard or lane has its own part of a set. */
import { type Slot, slot } from "../../base/units.ts";
import { ID_LENGTH, slotOf, streamLocationOf } from "../../domain/address.ts";
import type { AuditWrite } from "../../domain/operator/audit.ts";
import { isJournalIndex } from "../../domain/operator/journal.ts";

export type IndexName = `${"audit" | "blocked" | "journal" | "operations" | "namespaces"}:${string}`;

export const NAMESPACE_INDEX: IndexName = "namespaces:";
/**
 * The notes of running sidecars. Their loss is not reported, and they are not copied. The name is stored data,
 * so its prefix must stay.
 */
export const SIDECAR_INDEX: IndexName = "namespaces:sidecars";
/** Which periods the journals cover: see `domain/operator/journal-marks.ts`. */
export const JOURNAL_MARKS: IndexName = "namespaces:journal";
/** On every part but the first: see `service/journal/setting-copies.ts`. It is left out of `onceward copy`. */
export const JOURNAL_SETTINGS: IndexName = "namespaces:journal-settings";
/** When sidecars with a journal have run: see `service/journal/old-sidecars.ts`. Their loss is not reported. */
export const JOURNAL_WATCHES: IndexName = "namespaces:watches";
/** The limit of {@link IndexStore.remove}. */
export const REMOVED_ROWS_MAX = 200;
/** The slot of all namespaces and operations. */
export const FIRST_SLOT = slot(0);
/** Length of the prefix that identifies an audit row, an outcome or a blocked stream. It consists of [A-Za-z0-9_-]. */
export const ROW_ID_LENGTH = ID_LENGTH;
/** Sorts after every row that starts with the text before it. */
export const AFTER_ALL = "\u{10FFFF}";

/** Rows between two bounds, which are excluded. An absent bound is open. */
export interface RowRange {
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit: number;
}

export interface NewRow {
  readonly row: string;
  /** Most rows that the part may have. */
  readonly rowsMax: number;
  /** Removes the rows with this prefix. */
  readonly replaces: string;
  /** Changes nothing if one of those rows has this prefix. */
  readonly same: string;
  /** Also writes to a Redis that is out of memory. */
  readonly evenIfFull?: boolean;
}

/** Calls settle and reject like those of `IdempotencyStore`. */
export interface IndexStore {
  /** Number of shards or lanes. */
  readonly parts: number;
  partOf(at: Slot): number;
  /** Adds a row in one atomic step. False if the part is full. */
  add(name: IndexName, part: number, row: NewRow): Promise<boolean>;
  /** Adds an audit row by itself. Resolve, Forget and Reset take theirs as part of the command. */
  audit(part: number, write: AuditWrite): Promise<void>;
  /** Reads rows in the order of their UTF-8 bytes. */
  read(name: IndexName, part: number, range: RowRange): Promise<readonly string[]>;
  /** Removes at most {@link REMOVED_ROWS_MAX} rows. */
  remove(name: IndexName, part: number, rows: readonly string[]): Promise<void>;
}

/** The number of rows that one part may have. */
export function shareOf(rowsMax: number, parts: number): number {
  return Math.max(1, Math.floor(rowsMax / parts));
}

/** The slot whose shard gets a row that is copied to another store. Audit and journal rows may be on any shard. */
export function slotOfRow(name: IndexName, row: string): Slot {
  if (name.startsWith("blocked:")) return slotOf(row);
  if (!name.startsWith("audit:") && !isJournalIndex(name)) return FIRST_SLOT;
  return streamLocationOf({ namespace: "", stream: row.slice(0, ROW_ID_LENGTH) }).slot;
}
