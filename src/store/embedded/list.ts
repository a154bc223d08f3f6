import type { Clock } from "../../base/clock.ts";
import { invalidArgument } from "../../base/errors.ts";
import { type EpochMs, latestOf } from "../../base/units.ts";
import { isFinished, isPresent, type RecordAsOf, type UnfinishedRecord } from "../../domain/record.ts";
import { matchesQuery } from "../census.ts";
import type { ListPage, ListQuery } from "../port.ts";
import type { DuplicateCounter } from "./duplicates.ts";
import { tryUnpack } from "./entry.ts";
import type { GroupCommit } from "./group-commit.ts";
import * as keys from "./keys.ts";
import type { ReopeningDatabase } from "./leveldb/reopening-database.ts";
import { lookUpMany } from "./lookup.ts";

/** Most index entries examined for one page. A page that found too few records by then returns a cursor. */
const EXAMINED_MAX = 1000;
/** Index entries read at a time, so that a short page does not read as much as a long one. */
const BATCH_ENTRIES_MAX = 100;

export interface ListDeps {
  readonly disk: ReopeningDatabase;
  readonly commit: GroupCommit;
  readonly counts: DuplicateCounter;
  readonly clock: Clock;
}

/** Lists the unfinished records of a namespace, the oldest first. */
export async function listUnfinished(query: ListQuery, deps: ListDeps): Promise<ListPage> {
  const now = deps.clock.now();
  const records: RecordAsOf<UnfinishedRecord>[] = [];
  let range = rangeOf(query, now);
  let last: Buffer | undefined;
  await deps.commit.settled(); // earlier decisions are then on disk, and so in the index
  for (let examined = 0; examined < EXAMINED_MAX; examined += BATCH_ENTRIES_MAX) {
    const entries = await deps.disk.database().keys(range, BATCH_ENTRIES_MAX);
    const found = await readRecords(entries, now, deps);
    for (const [i, entry] of entries.entries()) {
      last = entry;
      const record = found[i];
      if (record === undefined || !matchesQuery(record, query)) continue;
      if (records.push(record) === query.limit) return { records, next: formatCursor(entry) };
    }
    if (last === undefined || entries.length < BATCH_ENTRIES_MAX) return { records, next: "" };
    range = { ...range, gte: keys.keyAfter(last) };
  }
  return { records, next: last === undefined ? "" : formatCursor(last) };
}

/** Reads the records of index entries. An entry is undefined if its record was lost. */
async function readRecords(entries: readonly Buffer[], now: EpochMs, { disk, counts }: ListDeps) {
  const ids = entries.map(keys.unfinishedIdOf);
  const wanted = ids.map((id) => ({ id, addCount: counts.addToSnapshot(id) }));
  const found = await lookUpMany(disk.database(), ids);
  return wanted.map(({ id, addCount }, i): RecordAsOf<UnfinishedRecord> | undefined => {
    const entry = tryUnpack(found[i], id);
    if (entry === undefined) return undefined;
    const record = addCount(entry.record);
    const at = latestOf(record.updatedAt, now);
    if (!isPresent(record, at) || isFinished(record)) return undefined;
    const ownKey = keys.unfinishedKey(record.address.namespace, record.createdAt, id);
    return entries[i]?.equals(ownKey) ? { record, now: at } : undefined;
  });
}

/** The part of the index that a query needs. Records created after `olderThan` ago cannot match it. */
function rangeOf({ namespace, olderThan, cursor }: ListQuery, now: EpochMs): keys.KeyRange {
  const { gte, lt } = keys.unfinishedRange(namespace);
  return {
    gte: cursor === "" ? gte : keys.keyAfter(keys.unfinishedAt(namespace, parseCursor(cursor))),
    lt: olderThan === 0 ? lt : keys.unfinishedStart(namespace, Math.max(0, now - olderThan + 1)),
  };
}

function formatCursor(entry: Buffer): string {
  return keys.indexPositionOf(entry).toString("base64url");
}

function parseCursor(cursor: string): Buffer {
  const position = Buffer.from(cursor, "base64url");
  if (position.length === keys.INDEX_POSITION_BYTES) return position;
  throw invalidArgument([{ field: "page_token", problem: "must be the token returned by the previous page" }]);
}
