/** Real drivers and ORMs on one database, each used as its own documentation shows. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { mysqlTable, varchar } from "drizzle-orm/mysql-core";
import { drizzle as drizzleMysql } from "drizzle-orm/mysql2";
import { drizzle } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import { drizzle as drizzlePostgresJs } from "drizzle-orm/postgres-js";
import knex from "knex";
import { createPool } from "mysql2/promise";
import { Pool } from "pg";
import postgres from "postgres";
import { DataSource } from "typeorm";
import {
  type Database,
  type OnceAttempt,
  type OrmTx,
  SCHEMA,
  type TransactionOf,
  type Tx,
} from "../../../clients/typescript/src/index.ts";
import { DATABASE, startDatabase } from "../../support/database.ts";

const require = createRequire(import.meta.url);
const OlderPool: typeof Pool = require("pg-old").Pool;

/** Inserts a payment. Knex and Drizzle return a lazy query builder. */
type Pay = (ref: string) => PromiseLike<unknown>;

export interface Stack {
  readonly database: object;
  inTx<T>(attempt: OnceAttempt, effect: (pay: Pay) => PromiseLike<T>, part?: string): Promise<T>;
  /** The application's own transaction. */
  transaction(work: (tx: Tx | OrmTx, pay: Pay) => Promise<unknown>): Promise<unknown>;
}

/** The calls of this function also check that `inTx` infers each library's transaction type. */
function stack<Source extends Database>(
  database: Source,
  begin: (work: (tx: TransactionOf<Source> & (Tx | OrmTx)) => Promise<unknown>) => Promise<unknown>,
  pay: (tx: TransactionOf<Source>, ref: string) => PromiseLike<unknown>,
): Stack {
  return {
    database,
    inTx: (attempt, effect, part) => attempt.inTx(database, (tx) => effect((ref) => pay(tx, ref)), part),
    transaction: (work) => begin((tx) => work(tx, (ref) => pay(tx, ref))),
  };
}

async function manually<Pooled extends Tx & { release(): void }>(tx: Pooled, work: (tx: Pooled) => Promise<unknown>) {
  try {
    await tx.query("BEGIN");
    const value = await work(tx);
    await tx.query("COMMIT");
    return value;
  } catch (error) {
    await tx.query("ROLLBACK");
    throw error;
  } finally {
    tx.release();
  }
}

function onPostgres(host: string) {
  const connection = { host, user: "test", database: DATABASE };
  const [pool, olderPool] = [new Pool(connection), new OlderPool(connection)];
  const pooled = (source: Pool) =>
    stack(
      source,
      async (work) => manually(await source.connect(), work),
      (tx, ref) => tx.query("INSERT INTO payments VALUES ($1)", [ref]),
    );
  const sql = postgres(connection);
  const payments = pgTable("payments", { ref: text() });
  const [db, other] = [drizzle(pool), drizzlePostgresJs(sql)];
  return {
    typeorm: new DataSource({ type: "postgres", host, username: "test", database: DATABASE }),
    builder: knex({ client: "pg", connection }),
    stacks: {
      pool: pooled(pool),
      "pg 8.16": pooled(olderPool),
      Drizzle: stack(
        db,
        (work) => db.transaction(work),
        (tx, ref) => tx.insert(payments).values({ ref }),
      ),
      "Drizzle with Postgres.js": stack(
        other,
        (work) => other.transaction(work),
        (tx, ref) => tx.insert(payments).values({ ref }),
      ),
    },
    close: () => Promise.all([pool.end(), olderPool.end(), sql.end()]),
  };
}

function onMariadb(folder: string) {
  const connection = { socketPath: join(folder, "socket"), database: DATABASE };
  const pool = createPool(connection);
  const payments = mysqlTable("payments", { ref: varchar({ length: 40 }) });
  const db = drizzleMysql(pool);
  return {
    typeorm: new DataSource({ type: "mariadb", ...connection }),
    builder: knex({ client: "mysql2", connection }),
    stacks: {
      pool: stack(
        pool,
        async (work) => manually(await pool.getConnection(), work),
        (tx, ref) => tx.query("INSERT INTO payments VALUES (?)", [ref]),
      ),
      Drizzle: stack(
        db,
        (work) => db.transaction(work),
        (tx, ref) => tx.insert(payments).values({ ref }),
      ),
    },
    close: () => pool.end(),
  };
}

/** What libraries/stacks.ts returns for each library. It is type-checked where its libraries are installed. */
interface Library {
  readonly database: Database;
  readonly begin: Parameters<typeof stack<Database>>[1];
  readonly pay: Parameters<typeof stack<Database>>[2];
  close(): unknown;
}

/** `folder` is the path from `openLibraries`. */
export async function openStacks(kind: "postgres" | "mariadb", folder: string) {
  const { place, stop } = await startDatabase(kind);
  const installed = require(join(folder, "stacks.ts"));
  const libraries: Readonly<Record<string, Library>> =
    kind === "postgres"
      ? installed.postgres(place.path, DATABASE)
      : installed.mysql(join(place.path, "socket"), DATABASE);
  const { typeorm, builder, stacks, close } = (kind === "postgres" ? onPostgres : onMariadb)(place.path);
  await typeorm.initialize();
  await typeorm.query(kind === "postgres" ? SCHEMA : `${SCHEMA} CHARACTER SET utf8mb4`);
  await typeorm.query("CREATE TABLE payments (ref VARCHAR(40))");
  const all: Readonly<Record<string, Stack>> = {
    ...stacks,
    ...Object.fromEntries(
      Object.entries(libraries).map(([name, { database, begin, pay }]) => [name, stack(database, begin, pay)]),
    ),
    TypeORM: stack(
      typeorm,
      (work) => typeorm.transaction(work),
      (manager, ref) => manager.sql`INSERT INTO payments VALUES (${ref})`,
    ),
    Knex: stack(
      builder,
      (work) => builder.transaction(work),
      (trx, ref) => trx("payments").insert({ ref }),
    ),
  };
  return {
    stacks: all,
    typeorm,
    host: place.path,
    installed,
    sql: (statement: string) => typeorm.query(statement),
    rows: async (ref: string) => (await builder("payments").where({ ref })).length,
    async stop() {
      await Promise.all([typeorm.destroy(), builder.destroy(), close()]);
      await Promise.all(Object.values(libraries).map((library) => library.close()));
      await stop();
    },
  };
}
