/**
 * Adapts Prisma, Kysely and Sequelize. These ORMs do not expose their connection, so the client queries the database
 * for the state of a transaction.
 */
import { hasMethod } from "../lazy.ts";
import { watchMysql } from "./mysql.ts";
import { hasConstantId, watchByQuery } from "./postgres.ts";
import {
  askProduct,
  type Dialect,
  dialectNamed,
  type Orm,
  type Reply,
  type Run,
  type Session,
  unsupported,
  valuesOf,
  withPlaceholder,
} from "./session.ts";

type Rows = NonNullable<Reply["rows"]>;

interface Prisma {
  $transaction(work: (tx: object) => Promise<unknown>): Promise<unknown>;
  $queryRawUnsafe(sql: string, ...values: string[]): PromiseLike<Rows>;
  $executeRawUnsafe(sql: string, ...values: string[]): PromiseLike<number>;
}

interface Kysely {
  readonly isTransaction: boolean;
  transaction(): { execute(work: (tx: object) => Promise<unknown>): Promise<unknown> };
  withoutPlugins(): Kysely;
  executeQuery(query: object): Promise<{ readonly rows: Rows; readonly numAffectedRows?: bigint }>;
}

interface Sequelize extends Orm {
  getDialect(): string;
  query(sql: string, options: object): Promise<unknown>;
}

const isPrisma = (value: object): value is Prisma => hasMethod(value, "$queryRawUnsafe");
const isKysely = (value: object): value is Kysely => hasMethod(value, "executeQuery") && hasMethod(value, "selectFrom");
const isSequelize = (value: unknown): value is Sequelize =>
  hasMethod(value, "getDialect") && hasMethod(value, "getQueryInterface");

/** An instance of one of these ORMs, outside a transaction. */
export function instanceOf(value: object): Orm | undefined {
  // Prisma removes `$connect` from the client that it passes to a transaction.
  if (isPrisma(value))
    return hasMethod(value, "$connect") ? { transaction: (work) => value.$transaction(work) } : undefined;
  if (isKysely(value))
    return value.isTransaction ? undefined : { transaction: (work) => value.transaction().execute(work) };
  return isSequelize(value) ? value : undefined;
}

/**
 * Returns the session for a transaction of one of these ORMs. `instance` is the ORM instance that began it, if known.
 * Call {@link instanceOf} first, because this function would mistake an instance for a transaction.
 */
export function ormSession(tx: object, instance = tx): Promise<Session> | Session | undefined {
  if (isPrisma(tx)) return detected(instance, (sql, values) => runPrisma(tx, sql, values), isRejectedLater);
  if (isKysely(tx)) return kyselySession(tx, instance);
  const { sequelize } = tx as { readonly sequelize?: unknown };
  return hasMethod(tx, "afterCommit") && isSequelize(sequelize) ? sequelizeSession(sequelize, tx) : undefined;
}

type Query = (sql: string, values: string[]) => Promise<Reply>;

function runOf(query: Query, dialect: Dialect): Run {
  return (sql, text) => query(withPlaceholder(sql, dialect), valuesOf(text));
}

function returnsRows(sql: string): boolean {
  return /^(SELECT|SHOW) | RETURNING id$/.test(sql);
}

/** An `isOpen` that checks nothing. It is for an ORM that itself rejects any query on a finished transaction. */
function isRejectedLater(): undefined {}

const dialects = new WeakMap<object, Dialect>();

async function detected(
  instance: object,
  query: Query,
  isOpen: (run: Run) => Promise<boolean> | undefined,
): Promise<Session> {
  const dialect = dialects.get(instance) ?? (await askProduct((sql) => query(sql, [])));
  if (dialect === undefined || dialect === "other") throw unsupported("the ORM's database is not supported");
  dialects.set(instance, dialect);
  const run = runOf(query, dialect);
  if (dialect === "mysql")
    return { dialect, run, isTransaction: true, isOpen: isRejectedLater, watch: () => watchMysql(run) };
  return { dialect, run, isTransaction: true, isOpen: () => isOpen(run), watch: () => watchByQuery(run) };
}

async function runPrisma(tx: Prisma, sql: string, values: string[]): Promise<Reply> {
  if (returnsRows(sql)) return { rows: await tx.$queryRawUnsafe(sql, ...values) };
  return { count: await tx.$executeRawUnsafe(sql, ...values) };
}

function kyselySession(trx: Kysely, instance: object): Promise<Session> {
  // A plugin could rewrite the stored result, for example by parsing it as JSON.
  const plain = trx.withoutPlugins();
  const query: Query = async (sql, parameters) => {
    // What `CompiledQuery.raw` returns, without importing Kysely.
    const node = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
    const compiled = { sql, parameters, query: node, queryId: { queryId: "onceward" } };
    const { rows, numAffectedRows } = await plain.executeQuery(compiled);
    return { rows, count: numAffectedRows === undefined ? undefined : Number(numAffectedRows) };
  };
  // Check that the transaction is still open. Older versions of Kysely do not reject a query on a finished transaction,
  // and run it on the connection that the transaction has released.
  return detected(instance, query, hasConstantId);
}

function sequelizeSession(sequelize: Sequelize, tx: object): Session {
  const dialect = dialectNamed(sequelize.getDialect());
  const runIn = (transaction: object | null) =>
    runOf(async (sql, values) => {
      const options = { transaction, useMaster: true, ...(values.length > 0 && { bind: values }) };
      if (returnsRows(sql)) return { rows: (await sequelize.query(sql, { ...options, type: "SELECT" })) as Rows };
      return { count: Number(await sequelize.query(sql, { ...options, type: "BULKUPDATE" })) };
    }, "postgres"); // Sequelize uses `$1` for every database
  const run = runIn(tx);
  // `afterCommit` is of no use here: Sequelize also calls it after a failed commit.
  const watch: Session["watch"] = () => (dialect === "mysql" ? watchMysql(run) : watchByQuery(run, runIn(null)));
  return { dialect, run, isTransaction: true, isOpen: isRejectedLater, watch };
}
