/** Deletes expired records and bodies. Every sidecar does so, and skips the rows that another one has locked. */
import { toEpochMs } from "../../base/units.ts";
import { isDueForCompaction, reduced } from "../../domain/tombstone.ts";
import { readRecord } from "../copy/records.ts";
import { COMPACTION, COMPACTION_OFFSET, SUCCEEDED } from "../format/compaction.ts";
import { packRecord } from "../format/record.ts";
import { storedSlot } from "../format/record-slot.ts";
import type { RemovalCounts } from "../port.ts";
import { bytesArray, longArray } from "./arrays.ts";
import { UNLESS_LOCKED } from "./connection.ts";
import { idText, newRevision } from "./rows.ts";
import type { Session } from "./session.ts";

/** A condition for statements whose loss is harmless. Their commit then waits for no disk or replica. */
export const IN_BACKGROUND = "(SELECT set_config('synchronous_commit', 'off', true)) = 'off'";

const ROWS_MAX = 1000;
/** One step deletes about this much at most, so that it ends within the timeout. */
const BYTES_MAX = 16 * 1024 * 1024;
/** After this time a record is due again if it could not be reduced to its tombstone, ms. */
const RETRY_MS = 60_000;

/**
 * A row that has not expired loses its body. Those that are to be reduced are returned. The planner expects few rows
 * in the range, and would read and sort all of them in each step.
 */
const sweepFrom = (fromMs: number) => `${UNLESS_LOCKED} SET LOCAL enable_sort = off; SET LOCAL jit = off;
  WITH now AS MATERIALIZED (SELECT onceward.now_us() / 1000 AS ms WHERE ${IN_BACKGROUND}),
  locked AS MATERIALIZED (
    SELECT ctid, due, expires <= (SELECT ms FROM now) AS is_expired,
      octet_length(data) + coalesce(octet_length(body), 0) AS bytes FROM onceward.records
    WHERE due BETWEEN ${fromMs} AND (SELECT ms FROM now) ORDER BY due LIMIT ${ROWS_MAX} FOR UPDATE SKIP LOCKED),
  due AS MATERIALIZED (
    SELECT * FROM (SELECT *, sum(bytes) OVER (ROWS UNBOUNDED PRECEDING) - bytes AS earlier FROM locked) l
    WHERE earlier < ${BYTES_MAX}),
  deleted AS (DELETE FROM onceward.records WHERE ctid = ANY (ARRAY(SELECT ctid FROM due WHERE is_expired))),
  kept AS (
    UPDATE onceward.records SET body = NULL, due = CASE
      WHEN get_byte(data, 1) = ${SUCCEEDED} AND get_byte(data, ${COMPACTION_OFFSET}) = ${COMPACTION.pending}
      THEN least(expires, (SELECT ms FROM now) + ${RETRY_MS}) ELSE expires END
    WHERE ctid = ANY (ARRAY(SELECT ctid FROM due WHERE NOT is_expired))
    RETURNING id, rev, data, due < expires AS reduces)
  SELECT count(*) = ${ROWS_MAX} OR sum(bytes) >= ${BYTES_MAX} AS more,
    count(*) FILTER (WHERE is_expired) AS expired, (SELECT ms FROM now) AS now, max(due) AS last,
    NULL AS id, NULL AS rev, NULL AS data FROM due
  UNION ALL SELECT NULL, NULL, NULL, NULL, id, rev, data FROM kept WHERE reduces`;

const REDUCE = `
  UPDATE onceward.records r SET rev = $4, data = t.data, due = r.expires
  FROM unnest($1::bytea[], $2::bigint[], $3::bytea[]) t (id, rev, data),
    LATERAL (SELECT ctid FROM onceward.records WHERE id = t.id AND rev = t.rev FOR NO KEY UPDATE SKIP LOCKED) free
  WHERE r.ctid = free.ctid AND ${IN_BACKGROUND}`;

/** The newest row stays, because it has the time of the last commit and the highest token. */
const DELETE_OLD_WRITERS = `${UNLESS_LOCKED}
  DELETE FROM onceward.writers WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM onceward.writers
    WHERE at < (SELECT max(at) FROM onceward.writers) - 3600e6::bigint * CASE WHEN closed THEN 1 ELSE 7 * 24 END
    FOR UPDATE SKIP LOCKED)) AND ${IN_BACKGROUND}`;

type Totals = Record<"expired" | "now" | "last", string | null> & { readonly more: boolean | null };
type Reducible = { readonly id: Buffer; readonly rev: string; readonly data: Buffer };

export class Sweep {
  /** What this process has deleted, and how far behind it was last. */
  removed: RemovalCounts = { expired: 0, evicted: 0, lagMs: 0 };
  readonly #session: Session;
  /** Where the next step begins, ms. Under an old snapshot, the index keeps the entries of all deleted rows. */
  #from = 0;
  #isRewound = true;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Returns true if more rows may be due. */
  async step(): Promise<boolean> {
    const from = this.#isRewound ? 0 : this.#from;
    // A pass from the start that times out is not repeated until the next rewind.
    if (this.#isRewound) this.#from ||= toEpochMs(this.#session.deps.time.nowUs());
    this.#isRewound = false;
    const rows = await this.#session.upkeep.query<Totals & Partial<Reducible>>(sweepFrom(from));
    const totals = rows.find(({ id }) => !id);
    const more = totals?.more === true;
    const expired = this.removed.expired + Number(totals?.expired);
    this.#from = Number(more ? totals.last : totals?.now);
    this.removed = { expired, evicted: 0, lagMs: Number(totals?.now) - this.#from };
    await this.#reduce(rows.filter((row): row is Totals & Reducible => Boolean(row.id)));
    return more;
  }

  /** Makes the next step begin at the start, to find the rows that were locked, or were already due when written. */
  rewind(): void {
    this.#isRewound = true;
  }

  async deleteOldWriters(): Promise<void> {
    await this.#session.upkeep.query(DELETE_OLD_WRITERS);
  }

  async #reduce(rows: readonly Reducible[]): Promise<void> {
    const now = toEpochMs(this.#session.deps.time.nowUs());
    const tombstones = rows.flatMap(({ id, rev, data }) => {
      const record = readRecord({ id: idText(id), bytes: data })?.record;
      if (record === undefined || !isDueForCompaction(record, now)) return [];
      return { id, rev: Number(rev), data: packRecord(reduced(record), idText(id), storedSlot(data)).record };
    });
    if (tombstones.length === 0) return;
    await this.#session.upkeep.query(REDUCE, [
      bytesArray(tombstones.map(({ id }) => id)),
      longArray(tombstones.map(({ rev }) => rev)),
      bytesArray(tombstones.map(({ data }) => data)),
      newRevision(),
    ]);
  }
}
