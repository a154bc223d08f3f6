/** How the inbox's state is stored in rows. */
import { type Entry, eventIdIn, type InboxSource } from "../../../domain/inbox/entry.ts";
import type { EventHead } from "../../../domain/inbox/event.ts";
import { unpackHead } from "../../format/event-head.ts";
import type { EntrySchedule } from "../../inbox/queue.ts";
import { Source, type SourceRecord } from "../../inbox/source.ts";
import type { EntryState } from "../../inbox-port.ts";
import { textArray } from "../arrays.ts";
import type { Query } from "../connection.ts";

/** A queue's counts are stored with its source, because only a few of its entries are ever loaded. */
export interface QueueRecord extends Record<EntryState, number> {
  readonly target: string;
  /** See `Queue.steps`. */
  steps: number;
}

/** The JSON in `onceward.sources`. */
export interface StoredSource extends SourceRecord {
  queues?: readonly QueueRecord[];
}

export interface EntryRow {
  readonly target: string;
  readonly entry: Entry;
  readonly dead: boolean;
  readonly score: string | number;
}

/** The score of a parked entry. */
export const PARKED = -1;

export function sourceIn(record: string | null | undefined, at: InboxSource): Source {
  return record ? new Source(JSON.parse(record)) : Source.empty(at);
}

export function queuesOf({ record }: Source): readonly QueueRecord[] {
  return (record as StoredSource).queues ?? [];
}

export function stateOf({ dead, score }: Pick<EntryRow, "dead" | "score">): EntryState {
  return dead ? "dead" : Number(score) === PARKED ? "parked" : "waiting";
}

export function columnsOf(schedule: EntrySchedule): { readonly dead: boolean; readonly score: number } {
  return { dead: schedule === "dead", score: schedule === "dead" ? 0 : schedule === "parked" ? PARKED : schedule };
}

/** Puts the rows into the source's queues. A row may be given twice. */
export function restoreEntries(source: Source, rows: readonly EntryRow[]): void {
  for (const row of rows) {
    const queue = source.queue(row.target);
    const state = stateOf(row);
    if (!queue.has(row.entry)) queue.restore(row.entry, state === "waiting" ? Number(row.score) : state);
  }
}

/** LIMIT forces a lookup per id. For `= ANY`, the planner reads all heads of a source that its statistics lack. */
const HEADS = `SELECT event, head FROM unnest($2::text[]) w (event),
  LATERAL (SELECT head FROM onceward.heads WHERE source = $1 AND event = w.event LIMIT 1) h`;

/** The packed heads by event id. */
export async function readHeads(query: Query, sourceId: string, eventIds: readonly string[]) {
  const rows =
    eventIds.length === 0 ? [] : await query<{ event: string; head: Buffer }>(HEADS, [sourceId, textArray(eventIds)]);
  return new Map(rows.map(({ event, head }) => [event, head]));
}

export async function headsOf(
  query: Query,
  sourceId: string,
  entries: readonly Entry[],
): Promise<Array<EventHead | undefined>> {
  const heads = await readHeads(query, sourceId, entries.map(eventIdIn));
  return entries.map((entry) => unpackHead(heads.get(eventIdIn(entry)), entry));
}
