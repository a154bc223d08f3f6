/** The interface that every supported driver and ORM is adapted to. */
import { randomUUID } from "node:crypto";
import { messageOf } from "../errors.ts";
import type { Maybe } from "../maybe.ts";
import { shared } from "../shared.ts";

export type Dialect = "postgres" | "mysql" | "sqlite";

/** A field is undefined if the driver's response does not contain it. */
export interface Reply {
  readonly count?: number | undefined;
  readonly rows?: readonly Readonly<Record<string, unknown>>[] | undefined;
  /** MySQL's status flags. */
  readonly status?: number | undefined;
}

/** Runs a statement. `text` is the value of its only `?`. */
export type Run = (sql: string, text?: string) => Maybe<Reply>;

export interface Orm {
  transaction(work: (tx: object) => Promise<unknown>): Promise<unknown>;
}

/** The effect's row in a transaction that the caller owns. */
interface WatchedRow {
  /** Checks that the transaction still contains the row. */
  hasRow(): Maybe<boolean>;
}

export interface Session {
  readonly dialect: Dialect;
  readonly run: Run;
  /** The driver is unknown, so only the rows of a SELECT can be trusted. */
  readonly isAdapter?: true;
  /** The object is an ORM's transaction, and not a connection on which a new transaction can begin. */
  readonly isTransaction?: true;
  /** Rejects if the driver is, or may be, a pool. Absent if the driver is known to use a single connection. */
  requireOneConnection?(): Promise<void>;
  /** Whether a transaction is open. Undefined if the driver cannot tell. */
  isOpen(): Maybe<boolean | undefined>;
  /** Tracks the open transaction, if the driver allows it. */
  watch(row: WatchedRow): Maybe<Watch | undefined>;
}

/** `ended` is a commit, or an explicit rollback on a driver that does not report the difference. */
export type TransactionState = "open" | "ended" | "rolledBack";

/** Tracks one transaction, even after its connection has returned to a pool and started another. */
export interface Watch {
  /** Identifies the transaction. */
  readonly id: string;
  /** `startedAt` is when the effect that asks started, by `performance.now()`. */
  state(startedAt?: number): Maybe<TransactionState>;
  /** The watch detects every rollback, so the state `ended` always means a commit. */
  readonly seesRollback?: true;
  /** Calls the listener once the row is committed. Only drivers with a commit hook have this. */
  onCommit?(listener: () => Promise<void>): void;
}

/** A programming error. A retry cannot fix it, so it never becomes `Retryable`. */
export class UsageError extends TypeError {}

export function unsupported(problem: string): UsageError {
  return new UsageError(
    `${problem}. Use pg, mysql2/promise, node:sqlite or better-sqlite3; Prisma, Kysely, Sequelize, TypeORM, Knex or ` +
      "Drizzle on PostgreSQL, MySQL or MariaDB; or a connection whose query(sql, values) resolves to the rows",
  );
}

/** Converts an ORM's name for its database type, such as `mariadb`, to a dialect. */
export function dialectNamed(name: string): Dialect {
  if (/^(postgres|cockroach)/.test(name)) return "postgres";
  if (/^(mysql|mariadb)/.test(name)) return "mysql";
  throw unsupported(`the ORM's database type ${name} is not supported`);
}

/** Queries which database product this is. Undefined if the driver does not return the rows. */
export async function askProduct(run: Run): Promise<"postgres" | "mysql" | "other" | undefined> {
  const select = async (value: string) => (await run(`SELECT ${value} AS version`)).rows?.[0]?.version;
  const version = await select("version()").catch((error: unknown) =>
    // If this simpler query works, the database has no `version()`. Otherwise the connection or its transaction has
    // failed.
    select("'other'").catch(() => Promise.reject(error)),
  );
  if (typeof version !== "string") return undefined;
  if (version.startsWith("PostgreSQL")) return "postgres";
  return /^\d+\.\d+/.test(version) ? "mysql" : "other";
}

export function valuesOf(text: string | undefined): string[] {
  return text === undefined ? [] : [text];
}

export function withPlaceholder(sql: string, dialect: Dialect): string {
  return dialect === "postgres" ? sql.replace("?", () => "$1") : sql;
}

/** Reads a response of `mysql2`, `pg` or Postgres.js. */
export function replyOf(response: unknown, dialect: Dialect): Reply {
  const { 0: first, rowCount, count, rows = response } = Object(response);
  if (dialect !== "mysql") return { count: rowCount ?? count, rows: Array.isArray(rows) ? rows : undefined };
  return Array.isArray(first) ? { rows: first } : { count: first?.affectedRows, status: first?.serverStatus };
}

/** Finds the rows in `rows`, `[rows, metadata]` or `{ rows }`. */
export function rowsOf(response: unknown): Reply["rows"] {
  const { 0: first, rows = Array.isArray(first) ? first : response } = Object(response);
  return Array.isArray(rows) ? rows : undefined;
}

/** The driver's error code. Drizzle and Sequelize wrap the driver's error. */
export function errorCode(error: unknown): unknown {
  const { code, cause, original } = Object(error);
  return code ?? cause?.code ?? original?.code;
}

/** How Postgres.js and Prisma reject a query on a finished transaction. Other libraries set no code. */
const FINISHED: ReadonlySet<unknown> = new Set([undefined, "UNSAFE_TRANSACTION", "P2028"]);

/**
 * Infers a transaction's state from the error with which its library rejected a query. A server or network error
 * reveals nothing about the state, so the transaction then counts as open.
 */
export function stateAfter(error: unknown): TransactionState {
  if (!FINISHED.has(errorCode(error))) return "open";
  return /roll(ed )?back|expired|aborted/i.test(messageOf(error)) ? "rolledBack" : "ended";
}

const ids = shared("objectIds", () => new WeakMap<object, string>());

/** A string that identifies the object without keeping it alive. */
export function idOf(object: object): string {
  const id = ids.get(object) ?? randomUUID();
  ids.set(object, id);
  return id;
}
