/** The statements on the outbox table, one per function. `table` is its quoted name. */
import { escapeLiteral } from "pg";
import { assertNever } from "../../../base/assert.ts";
import { MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import type { RowSet, Verdict } from "../../outbox-port.ts";
import { DUE_AT, IS_KEPT, IS_NEW } from "./schema.ts";

const BATCH_ROWS = 200;
/** A batch ends with the row that reaches this size. */
const BATCH_BYTES = MESSAGE_BYTES_MAX;
/** Limits the report if an application writes ids as topics. */
const OTHER_TOPICS_MAX = 100;
/** Keeps each {@link markKept} far below its timeout. */
export const MARK_ROWS = 20_000;
/** The `check_at` of a marked row. */
const MARK = "'epoch'";
const DUE_SINCE = "greatest(created_at, not_before)";

/** A migration tool may have left out the table's constraints, and no value may fail a whole batch. */
const HEAD_COLUMNS = `id, coalesce(key::text, '') AS key, coalesce(stream::text, '') AS stream, sequence::text,
  coalesce(content_type, '') AS "contentType", coalesce(left(traceparent, 256), '') AS traceparent,
  string_to_array(array_to_string(pending, ',', '?'), ',') AS pending, ${msSince(DUE_SINCE)} AS "ageMs",
  coalesce(check_at <= ${MARK}, false) AS "isMarked"`;
const COLUMNS = `${HEAD_COLUMNS}, CASE WHEN octet_length(body) <= ${MESSAGE_BYTES_MAX} THEN body END AS body`;

/**
 * These match no row. They fail on a replica, and without a column or a privilege. The UPDATE is first for its table
 * lock, as in {@link lockTopic}.
 */
export function checkAccess(table: string): string {
  return `UPDATE ${table} SET check_at = now(), pending = ARRAY[''], error = '' WHERE false;
    SELECT ${COLUMNS} FROM ${table} WHERE false;
    DELETE FROM ${table} WHERE false`;
}

/**
 * The table is locked for writing first, because upgrading a weaker lock can deadlock with a migration. The commit is
 * synced to disk, but waits for no replica: the application may not wait either, and a failover that loses the commit
 * only makes its rows due again.
 */
export function lockTopic(table: string, topic: string): string {
  return `LOCK ${table} IN ROW EXCLUSIVE MODE; SET LOCAL synchronous_commit = local;
    SELECT pg_try_advisory_xact_lock(${escapeLiteral(table)}::regclass::oid::int, hashtext(${escapeLiteral(topic)}))
    AS locked`;
}

export function selectDueSets(table: string, topics: readonly string[]): string {
  const list = unnest(topics);
  return `SELECT t AS topic, 'kept' AS state FROM ${list} t, LATERAL (${keptRows(table, "t")} LIMIT 1) first
    UNION ALL SELECT t, 'delayed' FROM ${list} t, LATERAL (${delayedRows(table, "t")} LIMIT 1) first
    UNION ALL SELECT t, 'new' FROM ${list} t, LATERAL (${newRows(table, "t")} LIMIT 1) first`;
}

/** Reads the first rows of a set, whose topic is `$1`. Row locks let the application cancel. */
export function lockBatch(table: string, { state, before }: RowSet, columns = COLUMNS): string {
  const firstOf = (rows: string, order: string) => `SELECT ${columns} FROM (
      SELECT *, row_number() OVER earlier AS place, sum(octet_length(body)) OVER earlier AS bytes_before
      FROM (${rows} LIMIT ${BATCH_ROWS} FOR UPDATE SKIP LOCKED) locked
      WINDOW earlier AS (ORDER BY ${order} ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
    ) counted WHERE coalesce(bytes_before, 0) < ${BATCH_BYTES} ORDER BY place`;
  if (state === "kept") return firstOf(keptRows(table, "$1"), "check_at, id");
  if (before !== undefined) return firstOf(rowsBefore(table, "$1", before), "sequence, id");
  if (state === "delayed") return firstOf(delayedRows(table, "$1"), `${DUE_AT}, id`);
  return firstOf(newRows(table, "$1"), `${DUE_AT}, id`);
}

// The next five are subqueries, whose `topic` is an SQL expression.

function keptRows(table: string, topic: string): string {
  return `SELECT * FROM ${table} WHERE topic = ${topic} AND check_at <= now() ORDER BY check_at, id`;
}

/** Rows without `not_before` come first. */
function newRows(table: string, topic: string): string {
  return `SELECT * FROM ${table} WHERE topic = ${topic} AND ${IS_NEW} AND ${DUE_AT} <= now()
    AND (${firstMarked(table, topic)}) IS NULL
    ORDER BY ${DUE_AT}, id`;
}

/**
 * Without a turn of their own, delayed rows would wait for as long as the topic has a backlog. `id + 0` keeps the
 * planner from scanning the primary key, which has the rows of every topic and state.
 */
function delayedRows(table: string, topic: string): string {
  const ofNextNewRow = (column: string) => `SELECT ${column} FROM ${table}
    WHERE topic = ${topic} AND ${IS_NEW} AND ${DUE_AT} <= now() ORDER BY ${DUE_AT}, id LIMIT 1`;
  return `SELECT * FROM ${table} WHERE topic = ${topic} AND ${IS_NEW} AND ${DUE_AT} <= now()
    AND ${DUE_AT} > '-infinity' AND ${DUE_AT} <= (${ofNextNewRow("created_at")}) AND id + 0 < (${ofNextNewRow("id")})
    AND (${firstMarked(table, topic)}) IS NULL
    ORDER BY ${DUE_AT}, id`;
}

function rowsBefore(table: string, topic: string, sequences: ReadonlyMap<string, bigint>): string {
  // A stream that came from Enqueue can contain a character that PostgreSQL rejects.
  const valid = [...sequences].filter(([stream]) => !stream.includes("\0"));
  const json = JSON.stringify(Object.fromEntries(valid.map(([stream, at]) => [stream, String(at)])));
  return `SELECT * FROM ${table} WHERE topic = ${topic} AND ${IS_NEW} AND ${DUE_AT} <= now()
    AND sequence < (${escapeLiteral(json)}::jsonb ->> stream::text)::numeric
    AND (${firstMarked(table, topic)}) IS NULL
    ORDER BY sequence, id`;
}

/** No new row is due while its topic has a marked row. */
function firstMarked(table: string, topic: string): string {
  return `SELECT id FROM ${table} WHERE topic = ${topic} AND check_at <= ${MARK} ORDER BY check_at LIMIT 1`;
}

export function applyVerdict(table: string, ids: readonly string[], verdict: Verdict): [string, unknown[]] {
  switch (verdict.kind) {
    case "delete":
      return [`DELETE FROM ${table} WHERE id = ANY($1)`, [ids]];
    case "keep":
      // Most events are delivered before the first check. Later checks get rarer, because each writes the row.
      return [
        `UPDATE ${table} SET check_at = now() + CASE WHEN check_at IS NULL THEN interval '5 seconds'
          ELSE least(greatest(3 * (now() - ${DUE_SINCE}), '5 seconds'), '15 minutes') END, pending = $2
        WHERE id = ANY($1)`,
        [ids, verdict.pending],
      ];
    case "restore":
      return [`UPDATE ${table} SET check_at = NULL, pending = $2 WHERE id = ANY($1)`, [ids, verdict.pending]];
    case "reject":
      return [
        `UPDATE ${table} SET check_at = NULL, pending = $2, error = $3 WHERE id = ANY($1)`,
        [ids, verdict.pending, verdict.error],
      ];
    default:
      return assertNever(verdict);
  }
}

/** `id + 0` sorts the kept rows, instead of scanning the primary key past any number of new ones. */
export function selectNewestKept(table: string, topic: string): string {
  return `SELECT ${HEAD_COLUMNS}, NULL AS body FROM ${table} WHERE id = ANY (ARRAY(
    SELECT id FROM ${table} WHERE topic = ${escapeLiteral(topic)} AND ${IS_KEPT}
    ORDER BY id + 0 DESC LIMIT ${BATCH_ROWS}))`;
}

export function selectAnyKept(table: string, topic: string): string {
  return `SELECT ${HEAD_COLUMNS}, NULL AS body FROM ${table} WHERE id = ANY (ARRAY(
    SELECT id FROM ${table} WHERE topic = ${escapeLiteral(topic)} AND ${IS_KEPT}
    ORDER BY check_at DESC LIMIT 1))`;
}

/** Marks the next kept rows of the topic `$1`. */
export function markKept(table: string): string {
  return `UPDATE ${table} SET check_at = ${MARK} WHERE id = ANY (ARRAY(
    SELECT id FROM ${table} WHERE topic = $1 AND check_at > ${MARK}
    ORDER BY check_at LIMIT ${MARK_ROWS} FOR UPDATE SKIP LOCKED)) RETURNING id`;
}

export function selectBacklogs(table: string, topics: readonly string[]): string {
  // Jumps from topic to topic in the index. DISTINCT would read every row.
  const topicsWhere = (condition: string) => `WITH RECURSIVE found (t) AS (
      (SELECT topic::text FROM ${table} WHERE ${condition} AND topic > '' ORDER BY 1 LIMIT 1)
      UNION ALL SELECT topic FROM found,
        LATERAL (SELECT topic::text FROM ${table} WHERE ${condition} AND topic > t ORDER BY 1 LIMIT 1) next
    ) SELECT t FROM found LIMIT ${topics.length + OTHER_TOPICS_MAX}`;
  return `SELECT t AS topic, greatest(0,
      (SELECT ${msSince("greatest(check_at, created_at)")} FROM ${table}
        WHERE topic = t AND check_at <= now() ORDER BY check_at, id LIMIT 1),
      (SELECT ${msSince(DUE_SINCE)} FROM ${table}
        WHERE topic = t AND ${IS_NEW} AND ${DUE_AT} <= now() ORDER BY ${DUE_AT}, id LIMIT 1)) AS "lagMs",
    (SELECT count(*)::int FROM ${table} WHERE topic = t AND error IS NOT NULL) AS rejected
    FROM (SELECT ${unnest(topics)} AS t UNION (${topicsWhere(IS_KEPT)}) UNION (${topicsWhere(IS_NEW)})) topics`;
}

function unnest(topics: readonly string[]): string {
  return `unnest(ARRAY[${topics.map(escapeLiteral).join(", ")}]::text[])`;
}

/** The bounds are for infinite times, which cannot be subtracted. */
function msSince(time: string): string {
  return `round(1000 * extract(epoch FROM now() - greatest(least(${time}, now()), 'epoch')))::float8`;
}
