/** Writes the items of a copy. */
import { assertNever } from "../../../base/assert.ts";
import { arrivalOf, sourceIdOf } from "../../../domain/inbox/entry.ts";
import { headIn } from "../../copy/inbox.ts";
import type { InboxItem, Item, KeyedItem, RowItem } from "../../copy/items.ts";
import { bodyExpiry, bytesToStore, readRecord } from "../../copy/records.ts";
import { bytesArray, longArray, textArray } from "../arrays.ts";
import type { Query } from "../connection.ts";
import type { QueueRecord } from "../inbox/rows.ts";
import { Writes } from "../inbox/writes.ts";
import { indexRowOf, insertIndexRows } from "../index-rows.ts";
import { idBytes, indexedOf, type NewRow, newRevision } from "../rows.ts";

/** The rows that {@link keyedValues} describes, with the columns of `onceward.records`. */
export const KEYED = `(SELECT $1::bigint AS rev, * FROM unnest(
  $2::bigint[], $3::bigint[], $4::bigint[], $5::bytea[], $6::text[], $7::bytea[], $8::bytea[]
) k (due, expires, created, id, namespace, data, body))`;

/** The SET clause that replaces a row by the one called `from`. */
export function replaceBy(from: string): string {
  const columns = ["rev", "due", "expires", "created", "namespace", "data", "body"];
  return `SET (${columns.join()}) = (${columns.map((column) => `${from}.${column}`).join()})`;
}

export function keyedValues(items: readonly KeyedItem[], now: number): unknown[] {
  const rows = items.map((item) => rowOf(item, now));
  return [
    newRevision(),
    ...(["due", "expires", "created"] as const).map((column) => longArray(rows.map((row) => row[column]))),
    bytesArray(items.map(({ id }) => idBytes(id))),
    textArray(rows.map(({ namespace }) => namespace)),
    bytesArray(rows.map(({ data }) => data)),
    bytesArray(rows.map(({ body }) => body)),
  ];
}

function rowOf(item: KeyedItem, now: number): NewRow {
  if (item.kind === "stream") return { data: item.bytes };
  const found = readRecord(item);
  // A damaged record blocks its effect until an operator forgets it.
  if (found === undefined) return { data: item.bytes, expires: Number.MAX_SAFE_INTEGER };
  const body = bodyExpiry(item, found, now) === undefined ? undefined : item.body;
  return { data: bytesToStore(item), body, ...indexedOf(found.record, body !== undefined) };
}

export async function writeRows(query: Query, rows: readonly RowItem[]): Promise<void> {
  if (rows.length > 0)
    await insertIndexRows(
      query,
      rows.map(({ index, row }) => indexRowOf(index, row)),
    );
}

/** Replaces what the store has. No sidecar may be using it. */
export async function writeItems(query: Query, items: readonly Item[], now: number): Promise<void> {
  const keyed = new Map<string, KeyedItem | undefined>();
  const rows: RowItem[] = [];
  const inbox: InboxItem[] = [];
  for (const item of items) {
    if (item.kind === "record" || item.kind === "stream") keyed.set(item.id, item);
    else if (item.kind === "removal") keyed.set(item.id, undefined);
    else if (item.kind === "row") rows.push(item);
    else inbox.push(item);
  }
  const removed = [...keyed].flatMap(([id, item]) => (item === undefined ? [idBytes(id)] : []));
  const stored = [...keyed.values()].filter((item) => item !== undefined);
  if (removed.length > 0) await query("DELETE FROM onceward.records WHERE id = ANY($1)", [bytesArray(removed)]);
  const upsert = `INSERT INTO onceward.records SELECT * FROM ${KEYED} k
    ON CONFLICT (id) DO UPDATE ${replaceBy("excluded")}`;
  if (stored.length > 0) await query(upsert, keyedValues(stored, now));
  await writeRows(query, rows);
  for (const [sourceId, own] of Map.groupBy(inbox, sourceIdOf)) await writeInbox(query, sourceId, own);
}

async function writeInbox(query: Query, sourceId: string, items: readonly InboxItem[]): Promise<void> {
  let writes = new Writes();
  for (const item of items) {
    switch (item.kind) {
      case "chunk":
        writes.addChunk(item.uploadId, item.index, item.bytes);
        break;
      case "entry":
        writes.setEntryRow({ ...item, dead: item.state === "dead" }, item.state === "due" ? arrivalOf(item.entry) : 0);
        break;
      case "event": {
        const { entry, ...head } = headIn(item);
        writes.setHead(head.position.eventId, head);
        writes.setKept(head.acceptedAt, entry, head.openEntries === 0);
        break;
      }
      case "source":
      case "pause": {
        // It follows all entries of its source, which are counted once they are stored.
        await writes.send(query, sourceId);
        const { kind: _kind, targets: _targets, keepMs, keepBytes, ...record } = item;
        const queues = await query<QueueRecord>(
          `SELECT target, count(*) FILTER (WHERE NOT dead)::int AS waiting, 0 AS parked,
            count(*) FILTER (WHERE dead)::int AS dead, 0 AS steps
          FROM onceward.entries WHERE source = $1 GROUP BY target`,
          [sourceId],
        );
        writes = new Writes();
        writes.setSource({ ...record, retention: { keepMs, keepBytes }, queues });
        break;
      }
      default:
        assertNever(item);
    }
  }
  await writes.send(query, sourceId);
}

/** Makes every sidecar mint higher tokens once it has read `meta` again. The row also dates the last write. */
export async function storeToken(query: Query, token: number): Promise<void> {
  await query(
    `INSERT INTO onceward.writers (writer, seq, at, token, stale, closed)
    VALUES (0, 0, onceward.now_us(), $1, false, true)
    ON CONFLICT (writer, seq) DO UPDATE SET at = excluded.at, token = greatest(writers.token, excluded.token)`,
    [token],
  );
}
