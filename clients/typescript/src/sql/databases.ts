/** What `inTx`, `onceIn` and `firstTime` accept. The types are structural, so the client depends on no driver. */

/**
 * A connection of `pg` or `mysql2/promise`, a TypeORM `EntityManager` or `QueryRunner`, or any other connection or
 * transaction whose `query` resolves to the rows, `[rows, metadata]` or `{ rows }`.
 */
export interface Tx {
  query(sql: string, values?: string[]): Promise<unknown>;
}

/** A connection of `node:sqlite` or `better-sqlite3` on which a transaction was begun. */
export interface SyncTx {
  prepare(sql: string): {
    run(...values: string[]): { readonly changes: number | bigint };
    get(...values: string[]): unknown;
  };
}

/** A transaction of Knex or Drizzle. */
export interface OrmTx {
  readonly transaction: unknown;
  rollback(): unknown;
}

/** A transaction of any supported ORM: Knex, Drizzle, Prisma, Kysely or Sequelize. */
export type OrmTransaction =
  | OrmTx
  | { readonly $queryRawUnsafe: unknown; readonly $connect?: never }
  | { readonly isTransaction: true; readonly executeQuery: unknown }
  | { readonly afterCommit: unknown };

/** A pool of `pg` or `mysql2/promise`, a TypeORM `DataSource`, or an instance of another supported ORM. */
export type Database =
  | { readonly totalCount: number }
  | { readonly getConnection: unknown }
  | { readonly manager: unknown }
  | { readonly $transaction: unknown; readonly $connect: unknown }
  // better-sqlite3 has a `transaction` method too, but is synchronous.
  | { readonly transaction: unknown; readonly prepare?: never };

/** What `inTx` passes to the effect: the pooled connection, or the ORM's transaction. */
export type TransactionOf<Source> = Source extends { $transaction(work: (tx: infer Prisma) => never): unknown }
  ? Prisma
  : Source extends {
        readonly selectFrom: unknown;
        transaction(): { execute(work: (tx: infer Kysely) => never): unknown };
      }
    ? Kysely
    : Source extends { readonly getDialect: unknown; transaction(): Promise<infer Sequelize> }
      ? Sequelize
      : ConnectionOf<Source>;

type ConnectionOf<Source> = Source extends { readonly manager: infer Manager }
  ? Manager
  : Source extends { getConnection(): Promise<infer Connection> }
    ? Connection
    : Source extends { connect(): Promise<infer Client>; connect(callback: never): void }
      ? Client
      : Source extends { transaction(work: (tx: infer Transaction) => never): unknown }
        ? unknown extends Transaction
          ? Source
          : Transaction
        : Source;
