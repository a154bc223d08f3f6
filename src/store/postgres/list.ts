import { invalidArgument } from "../../base/errors.ts";
import { latestOf, toEpochMs } from "../../base/units.ts";
import { isFinished, isPresent, type RecordAsOf, type UnfinishedRecord } from "../../domain/record.ts";
import { censusByList, matchesQuery } from "../census.ts";
import { readRecord } from "../copy/records.ts";
import type { CensusPage, CensusQuery, ListPage, ListQuery } from "../port.ts";
import { longArray } from "./arrays.ts";
import { firstRows } from "./first-rows.ts";
import { idText } from "./rows.ts";
import type { CreationTimes, Session } from "./session.ts";

/** Most rows examined for one page. A page that found too few records by then returns a cursor. */
const EXAMINED_MAX = 1000;
const SLICE_ROWS = 100;
/** A cursor is a row's creation time and its id. */
const TIME_BYTES = 6;
const ID_BYTES = 24;

const SLICE_ORDER = { order: "created, id", limit: SLICE_ROWS };
const UNFINISHED = "SELECT id, created, data FROM onceward.records WHERE namespace = $1";

const SLICE = firstRows(`${UNFINISHED} AND (created, id) > ($2, $3) AND created <= $4`, SLICE_ORDER);

const FROM_LOW_TO_HIGH = `${UNFINISHED}
  AND (created, id) > (greatest(low, $2), CASE WHEN low > $2 THEN '' ELSE $3::bytea END) AND created <= high`;
/** Like SLICE, but before $5 it reads only the rows of the creation times in $6. */
const KNOWN_SLICE = `
  SELECT r.*
  FROM (SELECT time, time FROM unnest($6::bigint[]) time UNION ALL SELECT $5::bigint, $4::bigint) t (low, high),
  LATERAL (${firstRows(FROM_LOW_TO_HIGH, SLICE_ORDER)}) r
  ORDER BY created, id LIMIT ${SLICE_ROWS}`;

/** With more creation times than this, a census reads the whole index. */
const TIMES_MAX = 100_000;
/** A record is stored within a sidecar's timeout after its creation time, and that is at most a minute, ms. */
const STORED_WITHIN_MS = 65_000;

/** BETWEEN keeps the ORDER BY in effect, which makes the planner use the index. */
const TIMES = `
  SELECT time AS created FROM unnest($2::bigint[]) time,
    LATERAL (SELECT FROM onceward.records
      WHERE namespace = $1 AND created BETWEEN time AND time ORDER BY created LIMIT 1) r
  WHERE time < $4
  UNION (SELECT DISTINCT created FROM onceward.records WHERE namespace = $1 AND created >= $3 AND created < $4
    ORDER BY created LIMIT ${TIMES_MAX})`;

/**
 * Counts a page of unfinished records. Under an old snapshot the index also keeps every record that has finished since
 * it began. A finished record stays finished, so a census then reads only where the last one found any, and newer rows.
 */
export async function countUnfinished(session: Session, query: CensusQuery): Promise<CensusPage> {
  const { namespace, cursor } = query;
  const known = session.memo?.unfinished;
  if (known !== undefined && cursor === "") {
    const before = known.get(namespace) ?? { times: [], until: 0 };
    const until = toEpochMs(session.deps.time.nowUs()) - STORED_WITHIN_MS;
    const rows = await session.read<{ created: string }>(TIMES, [
      namespace,
      longArray(before.times),
      before.until,
      until,
    ]);
    const times = rows.map(({ created }) => Number(created)).sort((a, b) => a - b);
    if (times.length < TIMES_MAX) known.set(namespace, { times, until });
    else known.delete(namespace);
  }
  // That read may have caused a check, which replaces the memo.
  const times = session.memo?.unfinished.get(namespace);
  return censusByList({ list: (page) => listUnfinished(session, page, times) }, query);
}

/** Lists the unfinished records of a namespace, the oldest first. */
export async function listUnfinished(session: Session, query: ListQuery, known?: CreationTimes): Promise<ListPage> {
  const records: RecordAsOf<UnfinishedRecord>[] = [];
  let after = parseCursor(query.cursor);
  if (session.obstacle !== undefined) throw session.obstacle.error;
  const clockNow = toEpochMs(session.deps.time.nowUs());
  // A record that was created later cannot be old enough.
  const createdMax = query.olderThan === 0 ? Number.MAX_SAFE_INTEGER : clockNow - query.olderThan;
  for (let examined = 0; examined < EXAMINED_MAX; examined += SLICE_ROWS) {
    const values = [query.namespace, after.created, after.id, createdMax];
    const rows = await (known === undefined
      ? session.read<SliceRow>(SLICE, values)
      : readKnown(session, values, { ...known, times: known.times.filter((time) => time >= after.created) }));
    for (const { id, created, data } of rows) {
      after = { id, created: Number(created) };
      const record = readRecord({ id: idText(id), bytes: data })?.record;
      const now = latestOf(record?.updatedAt ?? clockNow, clockNow);
      if (!isPresent(record, now) || isFinished(record) || !matchesQuery({ record, now }, query)) continue;
      if (records.push({ record, now }) === query.limit) return { records, next: formatCursor(after) };
    }
    if (rows.length < SLICE_ROWS) return { records, next: "" };
  }
  return { records, next: formatCursor(after) };
}

type SliceRow = { readonly id: Buffer; readonly created: string; readonly data: Buffer };

/** @param values those of SLICE */
async function readKnown(session: Session, values: readonly unknown[], { times, until }: CreationTimes) {
  const rows: SliceRow[] = [];
  for (let at = 0; at <= times.length && rows.length < SLICE_ROWS; at += SLICE_ROWS) {
    const isLast = at + SLICE_ROWS > times.length;
    const some = longArray(times.slice(at, at + SLICE_ROWS));
    rows.push(
      ...(await session.read<SliceRow>(KNOWN_SLICE, [...values, isLast ? until : Number.MAX_SAFE_INTEGER, some])),
    );
  }
  return rows.slice(0, SLICE_ROWS);
}

interface Cursor {
  readonly created: number;
  readonly id: Buffer;
}

function formatCursor({ created, id }: Cursor): string {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeUIntBE(created, 0, TIME_BYTES);
  return Buffer.concat([time, id]).toString("base64url");
}

function parseCursor(cursor: string): Cursor {
  const bytes = Buffer.from(cursor, "base64url");
  if (cursor === "") return { created: -1, id: bytes };
  if (bytes.length === TIME_BYTES + ID_BYTES) {
    return { created: bytes.readUIntBE(0, TIME_BYTES), id: bytes.subarray(TIME_BYTES) };
  }
  throw invalidArgument([{ field: "page_token", problem: "must be the token returned by the previous page" }]);
}
