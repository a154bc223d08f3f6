/** A database that is set up as docs/reference/outbox-orms.md says, with wallets, a sidecar and a target. */
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { blockOf, run } from "../../docs/followed.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { PASSWORD, PostgresServer, programFolder } from "../../support/postgres-server.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { execute } from "../python/python.ts";
import { PAGE, type Writer } from "./writers.ts";

export type Deposit = readonly [wallet: string, cents: number | string, note: string];

/** An overdraft fails at the commit, after its event was inserted. */
const WALLETS = `CREATE TABLE wallets (id text PRIMARY KEY, balance bigint NOT NULL DEFAULT 0);
  CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'overdrawn'; END $$;
  CREATE CONSTRAINT TRIGGER overdraft AFTER UPDATE ON wallets INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.balance < 0) EXECUTE FUNCTION reject();
  GRANT SELECT, UPDATE ON wallets TO app`;
const COLUMNS = `SELECT column_name, data_type, is_nullable, column_default, identity_generation
  FROM information_schema.columns WHERE table_name = 'outbox' ORDER BY ordinal_position`;
const BLOCKED = "SELECT FROM pg_stat_activity WHERE usename = 'app' AND wait_event_type = 'Lock'";

export const eventOf = (wallet: string, body: string) =>
  `INSERT INTO events.outbox (topic, stream, body) VALUES ('wallets', '${wallet}', '${body}')`;

export async function openBank() {
  const folder = freshFolder();
  const server = await PostgresServer.start({ port: await reservePort(), settings: ["fsync = off"] });
  const sql = (text: string) => server.sql(text, "shop");
  await server.sql("CREATE DATABASE shop");
  for (const role of ["app", "outbox_relay"]) await sql(`CREATE ROLE ${role} LOGIN PASSWORD '${PASSWORD}'`);
  await sql(WALLETS);
  const PATH = [programFolder(), process.env.PATH].join(delimiter);
  const PGPORT = String(server.port);
  await run("bash", ["-ec", blockOf(PAGE, "grants")], { PATH, PGPORT, PGHOST: server.folder, PGUSER: "admin" });
  const env = {
    ...{ PGHOST: "127.0.0.1", PGPORT, PGDATABASE: "shop", PGUSER: "app", PGPASSWORD: PASSWORD },
    JDBC_URL: `jdbc:postgresql://127.0.0.1:${PGPORT}/shop?user=app&password=${PASSWORD}`,
  };

  const bodies: Buffer[] = [];
  const target = createServer(async (request, response) => {
    bodies.push(await buffer(request));
    response.end();
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const settings = {
    ...parse(blockOf(PAGE, "settings")),
    topics: [{ name: "wallets", namespace: "default", targets: ["audit"] }],
    targets: { audit: { url: `http://127.0.0.1:${(target.address() as AddressInfo).port}/`, sign: "none" } },
  };
  const config = join(folder.path, "onceward.yaml");
  writeFileSync(config, JSON.stringify(settings));

  /** Creates the wallets, and resolves to the writer's errors. */
  async function write(writer: Writer, deposits: readonly Deposit[]): Promise<string[]> {
    const missing = deposits.map(([wallet]) => `SELECT '${wallet}'`).join(" UNION ");
    await sql(`INSERT INTO wallets ${missing} EXCEPT SELECT id FROM wallets`);
    const file = join(folder.path, "deposits");
    writeFileSync(file, deposits.map((fields) => fields.join("\t")).join("\n"));
    return (await execute({ env }, ...writer, file)).match(/^failed:.*/gm) ?? [];
  }

  return {
    folder: folder.path,
    sql,
    write,
    columns: () => sql(COLUMNS),
    startSidecar: () =>
      startProcess({
        ONCEWARD_STORE: `embedded:${mkdtempSync(join(folder.path, "store"))}`,
        ONCEWARD_CONFIG: config,
        SHOP_URL: server.url("shop", "outbox_relay"),
      }),
    balance: async (wallet: string) => Number((await sql(`SELECT * FROM wallets WHERE id = '${wallet}'`))[0]?.balance),

    /** The writer owns the table, and runs its ORM's automatic migration first. */
    async migrateAndWrite(writer: Writer, deposit: Deposit) {
      const before = await sql(COLUMNS);
      await sql("ALTER TABLE events.outbox OWNER TO app");
      const errors = await write(["env", "MIGRATE=1", ...writer], [deposit]);
      await sql("ALTER TABLE events.outbox OWNER TO admin; GRANT INSERT, SELECT ON events.outbox TO app");
      const changed = (await sql(COLUMNS)).filter((column, index) => !isDeepStrictEqual(column, before[index]));
      return { errors, changed };
    },

    /** A rival sets the balance to 100, and inserts its event and commits only when the writer waits for it. */
    async race(writer: Writer, deposit: Deposit, rivalAlsoRuns = ""): Promise<string[]> {
      const [wallet] = deposit;
      await sql(`INSERT INTO wallets VALUES ('${wallet}')`);
      const rival = await server.connect("shop");
      try {
        await rival.query(`BEGIN; UPDATE wallets SET balance = 100 WHERE id = '${wallet}'; ${rivalAlsoRuns}`);
        let hasEnded = false;
        const writing = write(writer, [deposit]);
        void Promise.allSettled([writing]).then(() => {
          hasEnded = true;
        });
        await eventually(async () => hasEnded || (await sql(BLOCKED)).length > 0, { timeout: Infinity });
        await rival.query(`${eventOf(wallet, JSON.stringify({ balance: 100, wallet }))}; COMMIT`);
        return await writing;
      } finally {
        await rival.end();
      }
    },

    /** Every body that the target gets and that contains `text`. A last event shows that the stream is complete. */
    async delivered(wallet: string, text = `"${wallet}"`): Promise<Buffer[]> {
      await eventually(async () => (await sql("SELECT FROM events.outbox")).length === 0);
      await sql(eventOf(wallet, `end of ${wallet}`));
      await eventually(() => bodies.some((body) => String(body) === `end of ${wallet}`));
      return bodies.filter((body) => body.includes(text));
    },

    async close() {
      await killAll();
      target.close();
      await server.remove().finally(folder.remove);
    },
  };
}

export const balancesOf = (bodies: readonly Buffer[]): number[] => bodies.map((body) => JSON.parse(`${body}`).balance);
