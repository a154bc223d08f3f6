/** An account in a database of the tests, and connections to it as a service's pool lends them. */
import { DatabaseSync } from "node:sqlite";
import { SCHEMA, type SyncTx, type Tx } from "../../../clients/typescript/src/index.ts";
import { DATABASE, type DatabaseKind, type DatabasePlace, startDatabase } from "../../support/database.ts";
import { openSql, type Sql } from "../../support/sql.ts";

const BALANCE = "SELECT balance FROM accounts WHERE id = 1;";
const CHARGE = "UPDATE accounts SET balance = balance - 100 WHERE id = 1;";

interface Connection {
  /** That of SQLite answers at once: await it all the same. */
  readonly tx: Tx;
  /** Takes 100 from the account, and resolves to what is left. */
  charge(): Promise<number>;
  close(): unknown;
}

export async function openBank(kind: DatabaseKind) {
  const { place, stop } = await startDatabase(kind);
  const sql = openSql(place);
  await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL);");
  await sql.run("INSERT INTO accounts VALUES (1, 1000);");
  await sql.run(`${SCHEMA};`);
  return {
    async lend<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
      const connection = kind === "sqlite" ? connectSqlite(place) : await connectServer(place);
      try {
        return await work(connection);
      } finally {
        await connection.close();
      }
    },
    balance: () => balanceOf(sql),
    async stop() {
      sql.close();
      await stop();
    },
  };
}

async function balanceOf(sql: Sql): Promise<number> {
  return Number((await sql.run(BALANCE)).rows[0]);
}

function connectSqlite({ path }: DatabasePlace): Connection {
  const database = new DatabaseSync(path);
  const tx: SyncTx = database;
  return {
    tx: tx as unknown as Tx,
    async charge() {
      database.exec(CHARGE);
      return Number(database.prepare(BALANCE).get()?.balance);
    },
    close: () => database.close(),
  };
}

/** Loads only the driver that it needs: the drill starts many workers. */
export async function connectServer({ kind, path }: DatabasePlace): Promise<Connection> {
  const tx: Tx & { end(): unknown } =
    kind === "mariadb"
      ? await (await import("mysql2/promise")).createConnection({ socketPath: `${path}/socket`, database: DATABASE })
      : await new (await import("pg")).Client({ host: path, user: "test", database: DATABASE }).connect();
  return {
    tx,
    async charge() {
      await tx.query(CHARGE);
      const response = Object(await tx.query(BALANCE));
      return Number((response.rows ?? response[0])[0].balance);
    },
    close: () => tx.end(),
  };
}
