/** A row for an effect, written in the transaction of the effect: both are there or neither. */
import { messageOf } from "../errors.ts";
import { andThen, type Maybe, orElse } from "../maybe.ts";
import { type Dialect, type Reply, type Session, UsageError, unsupported } from "./session.ts";

/** Makes the table that `firstTime` and `onceIn` write to, in PostgreSQL, MySQL, MariaDB and SQLite. */
export const SCHEMA = `CREATE TABLE IF NOT EXISTS onceward_effects (
  id CHAR(64) NOT NULL PRIMARY KEY,
  result TEXT,
  created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
)`;

export interface StoredRow {
  /** Undefined if `firstTime` wrote the row. */
  readonly result: string | undefined;
  /** Distinguishes rows with the same id in different databases. */
  readonly origin: string;
}

/** The row of one effect in one transaction. What SQLite answers at once is no promise. */
export interface EffectRow {
  readonly id: string;
  /** False where the row was there before. */
  insert(): Maybe<boolean>;
  save(result: string): Maybe<void>;
  read(): Maybe<StoredRow | undefined>;
  /** Whether the row exists, with the result that was saved through this object. */
  isIntact(): Maybe<boolean>;
}

/** Says what an error means for the effect whose transaction it has undone, or has to. */
export type Undone = (error: unknown) => unknown;

export const ENDED_EARLY =
  "the transaction ended before the effect returned, so the outcome is unknown: do not commit or roll back inside " +
  "inTx or onceIn";

/** Only PostgreSQL's timestamps are precise enough to identify a row. */
const ORIGINS: Readonly<Record<Dialect, string>> = {
  postgres: "CAST(created_at AS TEXT)",
  mysql: "CONCAT_WS(' ', @@hostname, @@port, DATABASE())",
  sqlite: "(SELECT file FROM pragma_database_list WHERE name = 'main')",
};

/** `id` is hex, and needs no placeholder. */
export function effectRow({ dialect, run }: Session, id: string, undone: Undone): EffectRow {
  const fail = (cause: unknown): never => {
    const message = `cannot read or write onceward_effects (SCHEMA creates the table): ${messageOf(cause)}`;
    throw undone(new Error(message, { cause }));
  };
  const query = (sql: string, text?: string) => orElse(() => run(sql, text), fail);
  const into = `INTO onceward_effects (id) VALUES ('${id}')`;
  const insert = dialect === "mysql" ? `INSERT IGNORE ${into}` : `INSERT ${into} ON CONFLICT (id) DO NOTHING`;
  // The row may be younger than what a transaction of MySQL sees of the table.
  const lock = dialect === "mysql" ? " LOCK IN SHARE MODE" : "";
  const select = `SELECT result, ${ORIGINS[dialect]} AS origin FROM onceward_effects WHERE id = '${id}'${lock}`;
  const read = () => andThen(query(select), storedRowOf);
  let saved: string | undefined;
  return {
    id,
    insert: () => andThen(query(insert), wasInserted),
    save: (result) =>
      andThen(
        query(`UPDATE onceward_effects SET result = ? WHERE id = '${id}' AND result IS NULL`, result),
        (reply) => {
          if (reply.count === 0) throw new UsageError(ENDED_EARLY);
          saved = result;
        },
      ),
    read,
    isIntact: () => andThen(read(), (row) => row !== undefined && row.result === saved),
  };
}

function wasInserted({ count }: Reply): boolean {
  if (count !== 0 && count !== 1) throw unsupported(`the driver reported a row count of ${count} for an insert`);
  return count === 1;
}

function storedRowOf({ rows }: Reply): StoredRow | undefined {
  const row = rows?.[0];
  return row && { result: row.result?.toString(), origin: String(row.origin) };
}
