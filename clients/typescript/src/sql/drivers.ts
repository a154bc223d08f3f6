/** Recognizes drivers and ORMs by their public methods. */
import { hasMethod } from "../lazy.ts";
import type { Maybe } from "../maybe.ts";
import { adapterSession } from "./adapter.ts";
import type { SyncTx, Tx } from "./databases.ts";
import { mysqlSession } from "./mysql.ts";
import { instanceOf, ormSession } from "./orms.ts";
import { askPgOpen, hasConstantId, isPg, type PgClient, watchByQuery, watchPg } from "./postgres.ts";
import {
  type Dialect,
  dialectNamed,
  idOf,
  type Orm,
  type Run,
  replyOf,
  type Session,
  unsupported,
  valuesOf,
  withPlaceholder,
} from "./session.ts";
import { managerOf, typeormSession } from "./typeorm.ts";

interface Knex extends Orm {
  readonly client: { readonly dialect: string; acquireConnection(): Promise<PgClient> };
  readonly isTransaction?: boolean;
  readonly parentTransaction?: Knex;
  isCompleted(): boolean;
  raw(sql: string, values: string[]): PromiseLike<unknown>;
}

interface Drizzle extends Orm {
  readonly $client?: object;
  execute(sql: string): PromiseLike<unknown>;
}

/** `isTransaction` is from node:sqlite, `inTransaction` from better-sqlite3. */
type Sqlite = SyncTx & { readonly isTransaction?: boolean; readonly inTransaction?: boolean };

const isKnex = (value: object): value is Knex => hasMethod(value, "raw") && hasMethod(value, "queryBuilder");
const isDrizzle = (value: object): value is Drizzle => hasMethod(value, "execute") && hasMethod(value, "$with");
export const isSqlite = (value: object): value is Sqlite => hasMethod(value, "prepare") && !("query" in value);

/** Whether each statement may go to another connection. */
function isPool(value: object): boolean {
  return "totalCount" in value || "getConnection" in value; // a pool of pg or mysql2, respectively
}

export function ormOf(value: object): Orm | undefined {
  return instanceOf(value) ?? (isKnex(value) || isDrizzle(value) ? value : managerOf(value));
}

/** The single connection that an ORM is bound to, if there is one; otherwise the value itself. */
export function connectionOf(value: object): object {
  if (Object(value) !== value) throw unsupported(`the database is ${value}`);
  const client = isDrizzle(value) ? value.$client : undefined;
  if (client === undefined || !hasMethod(client, "query") || isPool(client)) return managerOf(value) ?? value;
  return hasMethod(client, "promise") ? promised(client) : client;
}

const wrappers = new WeakMap<object, object>();

/** The promise API of a callback connection of `mysql2`. */
function promised(connection: object): object {
  const wrapper = wrappers.get(connection) ?? (connection as { promise(): object }).promise();
  wrappers.set(connection, wrapper);
  return wrapper;
}

/**
 * Undefined for a pool or an ORM outside a transaction. `instance` is the ORM that began the transaction, if known.
 * @throws {TypeError} for an unknown driver.
 */
export function sessionOf(value: object, instance?: object): Maybe<Session | undefined> {
  if (Object(value) !== value) throw unsupported(`the transaction is ${value}`);
  if (instanceOf(value) !== undefined) return undefined;
  const session = ormSession(value, instance);
  if (session !== undefined) return session;
  if (isKnex(value)) return value.isTransaction ? knexSession(value) : undefined;
  if (isDrizzle(value)) return hasMethod(value, "rollback") ? drizzleSession(value) : undefined;
  const manager = managerOf(value);
  if (manager !== undefined) return typeormSession(manager);
  if (hasMethod(value, "promise")) throw unsupported("the callback API of mysql2 is not supported");
  if (isPool(value)) return undefined;
  if (isSqlite(value)) return sqliteSession(value);
  if (hasMethod(value, "query")) return connectionSession(value as Tx);
  throw unsupported("the database driver is not supported");
}

function sqliteSession(database: Sqlite): Session {
  const isOpen = () => database.isTransaction ?? database.inTransaction;
  return {
    dialect: "sqlite",
    run(sql, text) {
      const statement = database.prepare(sql);
      if (!sql.startsWith("SELECT")) return { count: Number(statement.run(...valuesOf(text)).changes) };
      const row = statement.get() as Record<string, unknown> | undefined;
      // An in-memory database has no file name to identify it.
      return { rows: row ? [{ ...row, origin: row.origin || idOf(database) }] : [] };
    },
    isOpen,
    watch: () => ({ id: idOf(database), state: () => (unlessClosed(isOpen) ? "open" : "ended") }),
  };
}

/** node:sqlite throws if the effect has closed the database. */
function unlessClosed(isOpen: () => boolean | undefined): boolean | undefined {
  try {
    return isOpen();
  } catch {
    return false;
  }
}

async function connectionSession(connection: Tx & PgClient): Promise<Session> {
  const isMysql2 = hasMethod(connection, "escapeId") && hasMethod(connection, "unprepare");
  if (!isMysql2 && !isPg(connection)) return adapterSession(connection);
  const dialect: Dialect = isMysql2 ? "mysql" : "postgres";
  const run: Run = async (sql, text) =>
    replyOf(await connection.query(withPlaceholder(sql, dialect), text === undefined ? text : [text]), dialect);
  if (dialect === "mysql") return mysqlSession(run);
  const watch: Session["watch"] = () => watchPg(connection) ?? watchByQuery(run);
  return { dialect, run, isOpen: () => askPgOpen(connection, run), watch };
}

function knexSession(trx: Knex): Session {
  const dialect = dialectNamed(trx.client.dialect);
  return {
    dialect,
    run: async (sql, text) => replyOf(await trx.raw(sql, valuesOf(text)), dialect),
    isOpen: () => !trx.isCompleted(),
    async watch() {
      let outermost = trx;
      while (outermost.parentTransaction !== undefined) outermost = outermost.parentTransaction;
      const state = () => (outermost.isCompleted() ? "ended" : "open");
      // On a transaction's client, `acquireConnection` returns the transaction's own connection and takes none from the
      // pool.
      return watchPg(await trx.client.acquireConnection()) ?? { id: idOf(outermost), state };
    },
  };
}

function drizzleSession(tx: Drizzle): Session {
  const dialect = hasMethod(tx, "selectDistinctOn") ? "postgres" : "mysql";
  // Drizzle accepts parameters only through its `sql` tag, which this package would have to import. Embed the value as
  // a hex literal instead, which needs no escaping.
  const run: Run = async (sql, text = "") => {
    const hex = Buffer.from(text).toString("hex");
    const literal =
      dialect === "mysql" ? `CONVERT(X'${hex}' USING utf8mb4)` : `convert_from(decode('${hex}', 'hex'), 'UTF8')`;
    return replyOf(await tx.execute(sql.replace("?", literal)), dialect);
  };
  if (dialect === "mysql") return mysqlSession(run);
  return { dialect, run, isOpen: () => hasConstantId(run), watch: () => watchByQuery(run) };
}
