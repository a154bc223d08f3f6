/** Reads a store as the items of a copy. */

import { type Entry, eventIdIn, sourceIdOf } from "../../../domain/inbox/entry.ts";
import { type StoredSource as ReadableSource, readInboxSource } from "../../copy/inbox.ts";
import { type Item, NO_BYTES, PAGE_BYTES } from "../../copy/items.ts";
import type { Page } from "../../copy/port.ts";
import { slotIn } from "../../copy/records.ts";
import { unpackHead } from "../../format/event-head.ts";
import { AFTER_ALL, SIDECAR_INDEX } from "../../indexes/port.ts";
import { bytesArray, textArray } from "../arrays.ts";
import type { Query } from "../connection.ts";
import { firstRows } from "../first-rows.ts";
import { readHeads, type StoredSource } from "../inbox/rows.ts";
import type { IndexRow } from "../index-rows.ts";
import { idText } from "../rows.ts";

/** The table's blocks that one statement reads: all their rows, or only the few that have changed. */
const BLOCKS = { all: 64, changed: 1024 };
const ROWS_PER_PAGE = 500;
const JOURNAL_ROWS_PER_PAGE = 5000;
/** The names of the journals' indexes. */
const JOURNALS = { from: "journal:", before: "journal;" };
/** In this form it cannot use the primary key, which would be scanned again for each range of blocks. */
const IS_JOURNAL = `left(name, ${JOURNALS.from.length}) = '${JOURNALS.from}'`;

interface RecordRow {
  readonly id: Buffer;
  readonly is_stream: boolean;
  readonly data: Buffer | null;
  readonly body: Buffer | null;
}

export async function blockCount(query: Query, table: "records" | "index_rows" = "records"): Promise<number> {
  const [row] = await query<{ blocks: string }>(
    `SELECT pg_relation_size('onceward.${table}') / current_setting('block_size')::int AS blocks`,
  );
  return Number(row?.blocks);
}

export function inBlocks(from: number, count: number): string {
  return `ctid >= '(${from},0)' AND ctid < '(${from + count},0)'`;
}

/**
 * Reads records and streams in the order of their blocks, which is sequential on disk. Outside a snapshot it can miss
 * a row that is written meanwhile.
 * @param since a transaction id; only rows that it or a later transaction wrote are read
 */
export async function* readRows(
  query: Query,
  { from = 0, since }: { from?: number; since?: string },
): AsyncGenerator<Page> {
  const end = await blockCount(query);
  const step = since === undefined ? BLOCKS.all : BLOCKS.changed;
  const size = "octet_length(data) + coalesce(octet_length(body), 0)";
  // Large rows, and changed ones, are read by their ids, so that a page is never much larger than it should be.
  const inline = (column: string) => (since === undefined ? `CASE WHEN ${size} <= 1024 THEN ${column} END` : "NULL");
  for (let block = from; block < end; block += step) {
    const rows = await query<RecordRow & { size: number }>(
      `SELECT id, expires IS NULL AS is_stream, ${size} AS size, ${inline("data")} AS data, ${inline("body")} AS body
      FROM onceward.records WHERE ${inBlocks(block, step)} ${writtenSince(since)}`,
    );
    for (const ids of inPages(rows.filter(({ data }) => data === null))) {
      const sql = "SELECT id, expires IS NULL AS is_stream, data, body FROM onceward.records WHERE id = ANY($1)";
      yield { items: (await query<RecordRow>(sql, [bytesArray(ids)])).flatMap(itemOf) };
    }
    yield { items: rows.flatMap(itemOf), position: String(block + step) };
  }
}

function writtenSince(since: string | undefined): string {
  return since === undefined ? "" : `AND age(xmin) <= age('${BigInt(since) % 2n ** 32n}'::xid)`;
}

function* inPages(rows: ReadonlyArray<{ readonly id: Buffer; readonly size: number }>): Generator<Buffer[]> {
  let ids: Buffer[] = [];
  let bytes: number = 0;
  for (const { id, size } of rows) {
    ids.push(id);
    bytes += size;
    if (bytes < PAGE_BYTES) continue;
    yield ids;
    ids = [];
    bytes = 0;
  }
  if (ids.length > 0) yield ids;
}

function itemOf({ id: key, is_stream, data: bytes, body }: RecordRow): Item[] {
  const id = idText(key);
  if (bytes === null) return [];
  return [
    is_stream
      ? { kind: "stream", id, bytes }
      : { kind: "record", slot: slotIn({ id, bytes }), id, bytes, body: body ?? NO_BYTES },
  ];
}

/** The rows of all indexes but the journals. */
export async function* readIndexRows(query: Query): AsyncGenerator<Page> {
  for (const [first, end] of [
    ["", JOURNALS.from],
    [JOURNALS.before, AFTER_ALL],
  ]) {
    for (let after: readonly unknown[] = [first, NO_BYTES]; ;) {
      const select = "SELECT * FROM onceward.index_rows WHERE (name, key) > ($1, $2) AND name < $3 AND name <> $4";
      const sql = firstRows(select, { order: "name, key", limit: ROWS_PER_PAGE });
      const rows = await query<IndexRow>(sql, [...after, end, SIDECAR_INDEX]);
      const last = rows.at(-1);
      if (last === undefined) break;
      yield { items: rows.map(rowItemOf) };
      after = [last.name, last.key];
    }
  }
}

/** Reads the journals like {@link readRows}. Their rows are never updated, so they stay in their blocks. */
export async function* readJournalRows(query: Query, since?: string): AsyncGenerator<Page> {
  const step = since === undefined ? BLOCKS.all : BLOCKS.changed;
  for (let block = 0, end = await blockCount(query, "index_rows"); block < end; block += step) {
    const sql = `SELECT * FROM onceward.index_rows
      WHERE ${inBlocks(block, step)} AND ${IS_JOURNAL} ${writtenSince(since)}`;
    const rows = await query<IndexRow>(sql);
    for (let at = 0; at < rows.length; at += JOURNAL_ROWS_PER_PAGE) {
      yield { items: rows.slice(at, at + JOURNAL_ROWS_PER_PAGE).map(rowItemOf) };
    }
  }
}

export async function countJournalRows(query: Query, onProgress: (seen: number) => void): Promise<number> {
  let count = 0;
  for (let block = 0, end = await blockCount(query, "index_rows"); block < end; block += BLOCKS.changed) {
    const sql = `SELECT count(*) FROM onceward.index_rows WHERE ${inBlocks(block, BLOCKS.changed)} AND ${IS_JOURNAL}`;
    count += Number((await query<{ count: string }>(sql))[0]?.count);
    onProgress(count);
  }
  return count;
}

function rowItemOf({ name, key, rest }: IndexRow): Item {
  return { kind: "row", index: name, row: Buffer.concat([key, rest]).toString() };
}

export async function sourceRecords(query: Query): Promise<StoredSource[]> {
  const rows = await query<{ record: string }>(
    "SELECT record FROM onceward.sources WHERE record IS NOT NULL ORDER BY source",
  );
  return rows.map(({ record }) => JSON.parse(record));
}

export async function* readInbox(query: Query): AsyncGenerator<Page> {
  for (const record of await sourceRecords(query)) yield* readInboxSource(readable(query, record));
}

function readable(
  query: Query,
  { namespace, source, arrival, retention, paused = [], queues = [] }: StoredSource,
): ReadableSource {
  const id = sourceIdOf({ namespace, source });
  const used = queues.filter(({ waiting, parked, dead }) => waiting + parked + dead > 0).map(({ target }) => target);
  /** The first chunks of the last page of events. One statement each would make a copy slow. */
  let firstChunks = new Map<string, Buffer>();
  return {
    namespace,
    source,
    arrival,
    paused,
    ...retention,
    targets: [...new Set([...used, ...paused])],
    async positions(from, limit) {
      const select = "SELECT position FROM onceward.events WHERE source = $1 AND position >= $2";
      const sql = firstRows(select, { order: "position", limit: "$3" });
      return (await query<{ position: Entry }>(sql, [id, from, limit])).map(({ position }) => position);
    },
    async entries(target, set, { from, before }) {
      const sql = `SELECT entry FROM onceward.entries
        WHERE source = $1 AND target = $2 AND dead = $3 AND entry >= $4 AND entry < $5 ORDER BY entry`;
      return (await query<{ entry: Entry }>(sql, [id, target, set === "dead", from, before])).map(({ entry }) => entry);
    },
    async heads(positions) {
      const heads = await readHeads(query, id, positions.map(eventIdIn));
      const chunks = await query<{ upload: string; bytes: Buffer }>(
        `SELECT upload, bytes FROM onceward.chunks
        WHERE source = $1 AND upload = ANY($2) AND index = 0 AND octet_length(bytes) <= 32768`,
        [id, textArray([...heads.values()].map((head) => unpackHead(head)?.uploadId))],
      );
      firstChunks = new Map(chunks.map(({ upload, bytes }) => [upload, bytes]));
      return positions.map((position) => heads.get(eventIdIn(position)));
    },
    async chunk({ uploadId }, index) {
      if (index === 0 && firstChunks.has(uploadId)) return firstChunks.get(uploadId);
      const sql = "SELECT bytes FROM onceward.chunks WHERE source = $1 AND upload = $2 AND index = $3";
      return (await query<{ bytes: Buffer }>(sql, [id, uploadId, index]))[0]?.bytes;
    },
  };
}
