import type { Entry } from "../../../domain/inbox/entry.ts";
import type { EventHead } from "../../../domain/inbox/event.ts";
import { packHead } from "../../format/event-head.ts";
import type { SourceWrites } from "../../inbox/source.ts";
import { bytesArray, intArray, longArray, textArray } from "../arrays.ts";
import type { Query } from "../connection.ts";
import type { EntryRow, StoredSource } from "./rows.ts";

/** OFFSET forces a lookup per key. For a list, the planner reads all rows of a source that its statistics lack. */
function deleteEach(table: string, column: string, keys: string): string {
  return `DELETE FROM onceward.${table} WHERE ctid = ANY (ARRAY(SELECT found.ctid FROM ${keys} w (key),
    LATERAL (SELECT ctid FROM onceward.${table} WHERE source = $1 AND ${column} = w.key OFFSET 0) found))`;
}

const WRITE = `
  WITH h AS (SELECT * FROM unnest($2::text[], $3::bytea[]) h (event, head)),
  h_deleted AS (${deleteEach("heads", "event", "(SELECT event FROM h WHERE head IS NULL)")}),
  h_stored AS (INSERT INTO onceward.heads SELECT $1, * FROM h WHERE head IS NOT NULL
    ON CONFLICT (source, event) DO UPDATE SET head = excluded.head),
  p_deleted AS (${deleteEach("events", "position", "unnest($4::text[])")}),
  p_stored AS (INSERT INTO onceward.events SELECT $1, * FROM unnest($5::text[], $6::bigint[])
    ON CONFLICT (source, position) DO UPDATE SET kept = excluded.kept),
  c_deleted AS (${deleteEach("chunks", "upload", "unnest($7::text[])")}),
  c_stored AS (INSERT INTO onceward.chunks SELECT $1, * FROM unnest($8::text[], $9::int[], $10::bytea[])
    ON CONFLICT (source, upload, index) DO UPDATE SET bytes = excluded.bytes),
  e AS (SELECT target, dead = 1 AS dead, entry, score
    FROM unnest($11::text[], $12::int[], $13::text[], $14::bigint[]) e (target, dead, entry, score)),
  e_deleted AS (DELETE FROM onceward.entries WHERE ctid = ANY (ARRAY(
    SELECT (SELECT ctid FROM onceward.entries WHERE (source, target, dead, entry) = ($1, e.target, e.dead, e.entry))
    FROM e WHERE score IS NULL))),
  e_stored AS (INSERT INTO onceward.entries SELECT $1, * FROM e WHERE score IS NOT NULL
    ON CONFLICT (source, target, dead, entry) DO UPDATE SET score = excluded.score)
  INSERT INTO onceward.sources SELECT $1, $15::text, $16::text WHERE $16::text IS NOT NULL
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
    if (this.isEmpty && this.#deletedUploads.size === 0) return;
    const events = [...this.#events];
    const stored = events.flatMap(([position, kept]) => (kept === "deleted" ? [] : { position, kept }));
    await query(WRITE, [
      sourceId,
      textArray([...this.heads.keys()]),
      bytesArray([...this.heads.values()]),
      textArray(events.flatMap(([position, kept]) => (kept === "deleted" ? position : []))),
      textArray(stored.map(({ position }) => position)),
      longArray(stored.map(({ kept }) => kept)),
      textArray([...this.#deletedUploads]),
      textArray(this.#chunks.map(({ uploadId }) => uploadId)),
      intArray(this.#chunks.map(({ index }) => index)),
      bytesArray(this.#chunks.map(({ bytes }) => bytes)),
      textArray(this.#entries.map(({ target }) => target)),
      intArray(this.#entries.map(({ dead }) => Number(dead))),
      textArray(this.#entries.map(({ entry }) => entry)),
      longArray(this.#entries.map(({ score }) => score)),
      this.#record?.namespace,
      this.#record && JSON.stringify(this.#record),
    ]);
  }
}
