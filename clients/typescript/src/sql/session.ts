/** The interface that every supported driver and ORM is adapted to. */
import { randomUUID } from "node:crypto";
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

export interface Session {
  readonly dialect: Dialect;
  readonly run: Run;
  /** Whether a transaction is open. Undefined if the driver cannot tell. */
  isOpen(): Maybe<boolean | undefined>;
  /** Tracks the open transaction, if the driver allows it. `hasRow` checks that it still contains the effect's row. */
  watch(hasRow: () => Maybe<boolean>): Maybe<Watch | undefined>;
}

/** `ended` is a commit, or an explicit rollback on a driver that does not report the difference. */
export type TransactionState = "open" | "ended" | "rolledBack";

/** Tracks one transaction, even after its connection has returned to a pool and started another. */
export interface Watch {
  /** Identifies the transaction. */
  readonly id: string;
  state(): Maybe<TransactionState>;
  /** Calls the listener once the row is committed. Only drivers with a commit hook have this. */
  onCommit?(listener: () => Promise<void>): void;
}

/** A programming error. A retry cannot fix it, so it never becomes `Retryable`. */
export class UsageError extends TypeError {}

export function unsupported(problem: string): UsageError {
  return new UsageError(
    `${problem}. Use pg, mysql2/promise, node:sqlite or better-sqlite3; TypeORM, Knex or Drizzle on PostgreSQL, ` +
      "MySQL or MariaDB; or an object whose query(sql, values) resolves to { rowCount, rows }",
  );
}

/** Maps an ORM's name for its database. */
export function dialectNamed(name: string): Dialect {
  if (/^(postgres|cockroach)/.test(name)) return "postgres";
  if (/^(mysql|mariadb)/.test(name)) return "mysql";
  throw unsupported(`the ORM's database type ${name} is not supported`);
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

/** The driver's error code. Drizzle wraps the driver's error. */
export function errorCode(error: unknown): unknown {
  const { code, cause } = Object(error);
  return code ?? cause?.code;
}

const ids = shared("objectIds", () => new WeakMap<object, string>());

/** A string that identifies the object without keeping it alive. */
export function idOf(object: object): string {
  const id = ids.get(object) ?? randomUUID();
  ids.set(object, id);
  return id;
}
