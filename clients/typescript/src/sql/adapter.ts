/**
 * Adapts an unknown driver: any object with `query(sql, values)`. Such an object may not return the count or the rows
 * of a write, so the client relies only on the rows that a SELECT returns.
 */
import type { Tx } from "./databases.ts";
import { askMysqlOpen, watchMysql } from "./mysql.ts";
import { hasConstantId, watchByQuery } from "./postgres.ts";
import {
  askProduct,
  type Dialect,
  type Run,
  rowsOf,
  type Session,
  UsageError,
  unsupported,
  withPlaceholder,
} from "./session.ts";

const SEVERAL_CONNECTIONS =
  "this object runs its queries on several connections, so they cannot share a transaction: pass a single " +
  "connection, or begin a transaction with your library and pass it to attempt.onceIn";

const UNLISTED =
  "inTx cannot check that this object is a single connection, because its database is not PostgreSQL, MySQL or " +
  "MariaDB: begin a transaction with your library and pass it to attempt.onceIn";

const singleConnections = new WeakSet<Tx>();

export async function adapterSession(adapter: Tx): Promise<Session> {
  let dialect: Dialect = "postgres";
  const run: Run = async (sql, text) => ({
    rows: rowsOf(await adapter.query(withPlaceholder(sql, dialect), text === undefined ? text : [text])),
  });
  const product = await askProduct(run);
  if (product === undefined) throw unsupported("query did not return the rows of a SELECT");
  const session = { dialect, run, isAdapter: true } as const;
  // This database is neither PostgreSQL nor MySQL. It gets PostgreSQL's statements, but its transactions are not
  // tracked, because it may lack the functions that report their state.
  if (product === "other") {
    const reject = () => Promise.reject(new UsageError(UNLISTED));
    return { ...session, requireOneConnection: reject, isOpen: () => undefined, watch: () => undefined };
  }
  dialect = product;
  const requireOneConnection = async () => {
    if (!singleConnections.has(adapter)) await requireOne(run, product);
    singleConnections.add(adapter);
  };
  if (product === "mysql") {
    const watch: Session["watch"] = () => watchMysql(run);
    return { ...session, dialect, requireOneConnection, isOpen: () => askMysqlOpen(run), watch };
  }
  const watch: Session["watch"] = () => watchByQuery(run);
  return { ...session, requireOneConnection, isOpen: () => hasConstantId(run), watch };
}

const PROBES = {
  postgres: { id: "SELECT pg_backend_pid() AS id", slow: "SELECT 1 AS done FROM pg_sleep(0.5)" },
  mysql: { id: "SELECT CONNECTION_ID() AS id", slow: "SELECT SLEEP(0.5) AS done" },
} as const;

/**
 * Throws if the adapter is a pool. The two queries for the connection id run concurrently, because a pool would run
 * consecutive queries on the same connection.
 */
async function requireOne(run: Run, product: keyof typeof PROBES): Promise<void> {
  const { id, slow } = PROBES[product];
  const [first, second] = await Promise.all([run(id), run(id)]);
  if (String(first.rows?.[0]?.id) === String(second.rows?.[0]?.id)) return;
  // Different ids do not prove a pool, because the id of a single connection through PgBouncer changes too. So send a
  // slow query and then a fast one: only a pool finishes the fast query first.
  const finished: string[] = [];
  await Promise.all([slow, id].map((sql) => Promise.resolve(run(sql)).then(() => finished.push(sql))));
  if (finished[0] === id) throw new UsageError(SEVERAL_CONNECTIONS);
}
