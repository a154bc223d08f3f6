/** Reads and writes the journal's marks, which `domain/operator/journal-marks.ts` describes. */
import { type Mark, Marks, markRow } from "../../domain/operator/journal-marks.ts";
import { FIRST_SLOT, type IndexStore, JOURNAL_MARKS, REMOVED_ROWS_MAX } from "../../store/indexes/port.ts";
import type { IdempotencyStore } from "../../store/port.ts";
import type { ServiceDeps } from "../context.ts";

export type JournalDeps = Pick<ServiceDeps, "store" | "settings" | "clock" | "logger">;

/** Sidecars remove redundant marks, so a store has a few for each namespace and incident. */
export const MARKS_MAX = 100_000;
/** After this time every sidecar has read a switch or is stale, ms. The rest is for calls in flight and clock skew. */
export const NOTICE_MS = 10_000;

export async function readMarks(indexes: IndexStore): Promise<Marks> {
  const rows = await indexes.read(JOURNAL_MARKS, indexes.partOf(FIRST_SLOT), { limit: MARKS_MAX });
  return Marks.fromRows(rows);
}

export async function writeMark(indexes: IndexStore, mark: Mark): Promise<void> {
  const { row, replaces } = markRow(mark);
  const added = { row, replaces, same: row, rowsMax: MARKS_MAX, evenIfFull: true };
  if (!(await indexes.add(JOURNAL_MARKS, indexes.partOf(FIRST_SLOT), added))) throw new Error("too many journal marks");
}

export async function removeMarks(indexes: IndexStore, marks: readonly Mark[]): Promise<void> {
  const rows = marks.slice(0, REMOVED_ROWS_MAX).map((mark) => markRow(mark).row);
  if (rows.length > 0) await indexes.remove(JOURNAL_MARKS, indexes.partOf(FIRST_SLOT), rows);
}

/** The store's gap windows. Of those that end together, as in the lanes of a cluster, only the longest. */
export function lostMarks(store: Pick<IdempotencyStore, "status">): Extract<Mark, { kind: "lost" }>[] {
  const shortestFirst = store.status().gaps.toSorted((a, b) => b.from - a.from);
  return [...new Map(shortestFirst.map(({ from, to }) => [to, { kind: "lost", from, to } as const])).values()];
}
