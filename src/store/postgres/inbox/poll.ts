/**
 * Repeated reads of the inbox. Under an old snapshot each would scan all the rows that were deleted since it began, so
 * a result is then reused until a source changes. Every write of the inbox also writes the row of its source.
 */
import { textArray } from "../arrays.ts";
import type { Channel } from "../connection.ts";
import type { Session } from "../session.ts";

interface Poll {
  /** If its rows have a column `now`, that is the database's time, µs. */
  readonly text: string;
  readonly values: readonly unknown[];
  /** The only source that it reads; absent if it may read any. */
  readonly sourceId?: string;
  readonly connection?: Channel;
}

interface Version {
  readonly source: string;
  readonly ctid: string;
  readonly xmin: string;
}

const VERSIONS = `
  SELECT source, ctid::text, xmin::text FROM onceward.sources WHERE source > $1 AND source < $2 ORDER BY source`;

/** It skips the old versions of the known rows: it finds the current ones by location, and new sources between them. */
const IS_UNCHANGED = `
  SELECT onceward.now_us() AS now,
    NOT EXISTS (SELECT FROM unnest($1::text[], $2::text[]) known (location, xid)
      WHERE (SELECT xmin::text FROM onceward.sources WHERE ctid = known.location::tid) IS DISTINCT FROM known.xid)
    AND NOT EXISTS (SELECT FROM unnest($3::text[], $4::text[]) gap (low, high)
      WHERE (SELECT min(source) FROM onceward.sources WHERE source > gap.low AND source < gap.high) IS NOT NULL)
    AS is_same`;

export async function poll<Row>(session: Session, { text, values, sourceId = "", connection }: Poll): Promise<Row[]> {
  const { memo } = session;
  if (memo === undefined) return session.read<Row>(text, values, connection);
  const key = JSON.stringify([text, values]);
  const known = memo.polls.get(key);
  if (known !== undefined) {
    const [check] = await session.read<{ now: string; is_same: boolean }>(IS_UNCHANGED, known.check, connection);
    if (check?.is_same && memo === session.memo) return known.rows.map((row) => ({ ...(row as Row), now: check.now }));
  }
  // Ids are base64url and equally long.
  const low = sourceId.slice(0, -1);
  const high = `${low}~`;
  const versions = await session.read<Version>(VERSIONS, [low, high], connection);
  const rows = await session.read<Row>(text, values, connection);
  const ids = versions.map(({ source }) => source);
  const check = [versions.map(({ ctid }) => ctid), versions.map(({ xmin }) => xmin), [low, ...ids], [...ids, high]];
  memo.polls.set(key, { rows, check: check.map(textArray) });
  return rows;
}
