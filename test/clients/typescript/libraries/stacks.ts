/** The libraries of this package, each used as its own documentation shows. `tsc` checks the inferred types. */
import type { Database, OrmTransaction, TransactionOf, Tx } from "@onceward/client";
import { PrismaMariaDb } from "@prisma/adapter-mariadb";
import { PrismaPg } from "@prisma/adapter-pg";
import {
  CamelCasePlugin,
  CompiledQuery,
  type Dialect,
  Kysely,
  MysqlDialect,
  ParseJSONResultsPlugin,
  PostgresDialect,
} from "kysely";
import * as mariadb from "mariadb";
import { createPool } from "mysql2";
import { Pool } from "pg";
import pgPromise from "pg-promise";
import { DataTypes, Sequelize, type Transaction } from "sequelize";
import { PrismaClient as MysqlPrisma } from "../mysql/client.ts";
import { PrismaClient } from "../postgresql/client.ts";

/** The arguments of `stack` in ../stacks.ts, and a function that closes the library. */
function library<Source extends Database>(
  database: Source,
  begin: (work: (tx: TransactionOf<Source> & (Tx | OrmTransaction)) => Promise<unknown>) => Promise<unknown>,
  pay: (tx: TransactionOf<Source>, ref: string) => PromiseLike<unknown>,
  close: () => unknown,
) {
  return { database, begin, pay, close };
}

/** Prisma's defaults of 2 s and 5 s are too short for a busy test machine. */
const transactionOptions = { maxWait: 60_000, timeout: 60_000 };

function kysely(dialect: Dialect) {
  const plugins = [new CamelCasePlugin(), new ParseJSONResultsPlugin()];
  const db = new Kysely<{ payments: { ref: string } }>({ dialect, plugins });
  return library(
    db,
    (work) => db.transaction().execute(work),
    (trx, ref) =>
      trx
        .insertInto("payments")
        .values({ ref })
        .execute()
        .then(() => "paid"),
    () => db.destroy(),
  );
}

function sequelize(db: Sequelize) {
  const Payment = db.define("payment", { ref: { type: DataTypes.STRING, primaryKey: true } }, { timestamps: false });
  return library(
    db,
    (work) => db.transaction(work),
    (transaction, ref) => Payment.create({ ref }, { transaction }),
    () => db.close(),
  );
}

export function postgres(host: string, database: string) {
  const connection = { host, user: "test", database };
  const prisma = new PrismaClient({ adapter: new PrismaPg(connection), transactionOptions });
  const extended = prisma.$extends({ client: { $name: () => "extended" } });
  return {
    Prisma: library(
      prisma,
      (work) => prisma.$transaction(work),
      (tx, ref) => tx.payment.createMany({ data: { ref } }),
      () => prisma.$disconnect(),
    ),
    "Prisma with an extension": library(
      extended,
      (work) => extended.$transaction(work),
      (tx, ref) => tx.payment.createMany({ data: { ref } }),
      () => {},
    ),
    Kysely: kysely(new PostgresDialect({ pool: new Pool(connection) })),
    Sequelize: sequelize(new Sequelize({ dialect: "postgres", host, username: "test", database, logging: false })),
  };
}

export function mysql(socketPath: string, database: string) {
  const connection = { socketPath, database };
  const prisma = new MysqlPrisma({ adapter: new PrismaMariaDb(connection), transactionOptions });
  const options = { database, dialectOptions: { socketPath }, logging: false } as const;
  const pool = mariadb.createPool(connection);
  return {
    Prisma: library(
      prisma,
      (work) => prisma.$transaction(work),
      (tx, ref) => tx.payment.createMany({ data: { ref } }),
      () => prisma.$disconnect(),
    ),
    Kysely: kysely(new MysqlDialect({ pool: createPool(connection) })),
    Sequelize: sequelize(new Sequelize({ dialect: "mariadb", ...options })),
    "Sequelize with mysql2": sequelize(new Sequelize({ dialect: "mysql", ...options })),
    // The client has no code for this driver.
    "MariaDB Connector": library(
      pool,
      async (work) => {
        await using tx = await pool.getConnection();
        await tx.beginTransaction();
        const value = await work(tx).catch((error) => tx.rollback().then(() => Promise.reject(error)));
        await tx.commit();
        return value;
      },
      (tx, ref) => tx.query("INSERT INTO payments VALUES (?)", [ref]),
      () => pool.end(),
    ),
  };
}

/** The client has no code for this library either. Its `query` resolves to the rows, without a count. */
export function openPgPromise(host: string, database: string) {
  return pgPromise()({ host, user: "test", database });
}

/** The adapters that the manual of 0.1.0 had users copy. */
export const releasedAdapters = {
  Kysely: (trx: Kysely<object>): Tx => ({
    async query(sql, values) {
      const { rows, numAffectedRows } = await trx.withoutPlugins().executeQuery(CompiledQuery.raw(sql, values));
      return { rows, rowCount: Number(numAffectedRows ?? rows.length) };
    },
  }),
  Sequelize: (transaction: Transaction, db: Sequelize): Tx => ({
    async query(sql, bind) {
      const [rows, meta] = await db.query(sql, { bind, transaction, type: "RAW" });
      return { rows, rowCount: Object(meta).rowCount ?? meta };
    },
  }),
};
