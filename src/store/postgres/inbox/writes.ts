import type { Entry } from "../../../domain/inbox/entry.ts";
import type { EventHead } from "../../../domain/inbox/event.ts";
import { packHead } from "../../format/event-head.ts";
import type { SourceWrites } from "../../inbox/source.ts";
import { bytesArray, intArray, longArray, textArray } from "../arrays.ts";
import type { Query } from "../connection.ts";
import type { EntryRow, StoredSource } from "./rows.ts";
import { StatementParts } from "./statement-parts.ts";

/** OFFSET forces a lookup per key. For a list, the planner reads all rows of a source that its statistics lack. */
function deleteEach(table: string, column: string): string {
  return `DELETE FROM onceward.${table} WHERE ctid = ANY (ARRAY(SELECT found.ctid FROM unnest(?::text[]) w (key),
    LATERAL (SELECT ctid FROM onceward.${table} WHERE source = $1 AND ${column} = w.key OFFSET 0) found))`;
}

const DELETE_HEADS = deleteEach("heads", "event");
const DELETE_EVENTS = deleteEach("events", "position");
const DELETE_CHUNKS = deleteEach("chunks", "upload");
const DELETE_ENTRIES = `DELETE FROM onceward.entries WHERE ctid = ANY (ARRAY(
  SELECT (SELECT ctid FROM onceward.entries WHERE (source, target, dead, entry) = ($1, e.target, e.dead = 1, e.entry))
  FROM unnest(?::text[], ?::int[], ?::text[]) e (target, dead, entry)))`;
const STORE_HEADS = `INSERT INTO onceward.heads SELECT $1, * FROM unnest(?::text[], ?::bytea[])
  ON CONFLICT (source, event) DO UPDATE SET head = excluded.head`;
const STORE_EVENTS = `INSERT INTO onceward.events SELECT $1, * FROM unnest(?::text[], ?::bigint[])
  ON CONFLICT (source, position) DO UPDATE SET kept = excluded.kept`;
const STORE_CHUNKS = `INSERT INTO onceward.chunks SELECT $1, * FROM unnest(?::text[], ?::int[], ?::bytea[])
  ON CONFLICT (source, upload, index) DO UPDATE SET bytes = excluded.bytes`;
const STORE_ENTRIES = `INSERT INTO onceward.entries SELECT $1, target, dead = 1, entry, score
  FROM unnest(?::text[], ?::int[], ?::text[], ?::bigint[]) e (target, dead, entry, score)
  ON CONFLICT (source, target, dead, entry) DO UPDATE SET score = excluded.score`;
const STORE_SOURCE = `INSERT INTO onceward.sources VALUES ($1, ?, ?)
  ON CONFLICT (source) DO UPDATE SET namespace = excluded.namespace, record = excluded.record`;

/** Collects the changes of one source, and writes them in one statement. */
export class Writes implements SourceWrites {
  /** By event id; undefined deletes. */
  readonly heads = new Map<string, Buffer | undefined>();
  /** By position, the accept time of a delivered event; `deleted` deletes. */
  readonly #events = new Map<Entry, number | undefined | "deleted">();
  readonly #entries: Array<Omit<EntryRow, "score"> & { readonly score: number | undefined }> = [];
  readonly #deletedUploads = new Set<string>();
  #chunks: Array<{ readonly uploadId: string; readonly index: number; readonly bytes: Buffer }> = [];
  #record: StoredSource | undefined;

  get isEmpty(): boolean {
    return this.heads.size + this.#events.size + this.#entries.length + this.#chunks.length === 0 && !this.#record;
  }

  setSource(record: StoredSource): void {
    this.#record = record;
  }

  setHead(eventId: string, head: EventHead | undefined): void {
    this.heads.set(eventId, head && packHead(head));
  }

  setEvent(position: Entry, exists: boolean): void {
    this.#events.set(position, exists ? undefined : "deleted");
  }

  setKept(acceptedAt: number, position: Entry, exists: boolean): void {
    this.#events.set(position, exists ? acceptedAt : undefined);
  }

  /** Entries are written with {@link setEntryRow} instead, because their scores are stored too. */
  setEntry(): void {}

  /** Call it at most once per row. An undefined score deletes. */
  setEntryRow(row: Omit<EntryRow, "score">, score: number | undefined): void {
    this.#entries.push({ ...row, score });
  }

  addChunk(uploadId: string, index: number, bytes: Buffer): void {
    this.#chunks.push({ uploadId, index, bytes });
  }

  /** Deletes the later chunks too. */
  deleteFirstChunk(uploadId: string): void {
    this.#deletedUploads.add(uploadId);
    this.#chunks = this.#chunks.filter((chunk) => chunk.uploadId !== uploadId);
  }

  async send(query: Query, sourceId: string): Promise<void> {
    const statement = new StatementParts(sourceId);
    const heads = Object.groupBy(this.heads, ([, head]) => (head === undefined ? "deleted" : "stored"));
    if (heads.deleted) statement.add(DELETE_HEADS, keysOf(heads.deleted));
    if (heads.stored)
      statement.add(STORE_HEADS, keysOf(heads.stored), bytesArray(heads.stored.map(([, head]) => head)));

    const deleted = [...this.#events].filter(([, kept]) => kept === "deleted");
    const stored = [...this.#events].flatMap(([position, kept]) =>
      kept === "deleted" ? [] : [[position, kept] as const],
    );
    if (deleted.length > 0) statement.add(DELETE_EVENTS, keysOf(deleted));
    if (stored.length > 0) statement.add(STORE_EVENTS, keysOf(stored), longArray(stored.map(([, kept]) => kept)));

    if (this.#deletedUploads.size > 0) statement.add(DELETE_CHUNKS, textArray([...this.#deletedUploads]));
    if (this.#chunks.length > 0) {
      statement.add(
        STORE_CHUNKS,
        textArray(this.#chunks.map(({ uploadId }) => uploadId)),
        intArray(this.#chunks.map(({ index }) => index)),
        bytesArray(this.#chunks.map(({ bytes }) => bytes)),
      );
    }

    const entries = Object.groupBy(this.#entries, ({ score }) => (score === undefined ? "deleted" : "stored"));
    if (entries.deleted) statement.add(DELETE_ENTRIES, ...entryKeysOf(entries.deleted));
    if (entries.stored) {
      statement.add(STORE_ENTRIES, ...entryKeysOf(entries.stored), longArray(entries.stored.map(({ score }) => score)));
    }

    if (this.#record) statement.add(STORE_SOURCE, this.#record.namespace, JSON.stringify(this.#record));
    const { parts, values } = statement;
    if (parts.length > 0) await query(`WITH ${parts.map((part, n) => `w${n} AS (${part})`).join(", ")} SELECT`, values);
  }
}

function keysOf(pairs: ReadonlyArray<readonly [string, unknown]>) {
  return textArray(pairs.map(([key]) => key));
}

function entryKeysOf(rows: ReadonlyArray<Omit<EntryRow, "score">>) {
  return [
    textArray(rows.map(({ target }) => target)),
    intArray(rows.map(({ dead }) => Number(dead))),
    textArray(rows.map(({ entry }) => entry)),
  ];
}
