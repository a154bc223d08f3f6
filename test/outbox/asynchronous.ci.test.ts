/** The application commits with `synchronous_commit = off`, so a crash loses transactions that were visible. */
import { expect, it, onTestFinished } from "vitest";
import { parsePostgresUrl } from "../../src/config/postgres/url.ts";
import type { Decide } from "../../src/store/outbox-port.ts";
import { PostgresOutbox } from "../../src/store/postgres/outbox/table.ts";
import { keys, POLL } from "../service/inbox/lab.ts";
import { replicaOf, server } from "../store/postgres/lab.ts";
import type { PostgresServer } from "../support/postgres-server.ts";
import { insertOf, openOutbox, SCRIPT } from "./lab.ts";

/** The long delay leaves the last transactions unwritten. */
const settingsWith = (value: string) => [`synchronous_commit = ${value}`, "wal_writer_delay = 10s", "autovacuum = off"];
const ORDERS = { topic: "orders", state: "new" } as const;
const deleteAll: Decide = async (rows) => new Map(rows.map(({ id }) => [id, { kind: "delete" }]));

async function tableIn(db: PostgresServer) {
  await db.sql(SCRIPT);
  const login = { url: parsePostgresUrl(db.url()), passwordFile: "", timeoutMs: POLL.timeout };
  const table = new PostgresOutbox(login, "onceward_outbox");
  onTestFinished(() => table.close());
  return table;
}

it.for(["on", "off"])("has synced a row before it is relayed, if the server's setting is %s", async (value) => {
  const db = await server({ settings: settingsWith(value) });
  const table = await tableIn(db);
  await db.sql("CHECKPOINT");
  await db.sql(`SET synchronous_commit = off; ${insertOf("1")}`);
  const crash: Decide = async () => {
    await db.stop();
    throw new Error("crashed");
  };
  await expect(table.process(ORDERS, crash)).rejects.toThrow("crashed");
  await db.resume();
  expect(await db.sql("SELECT body FROM onceward_outbox")).toEqual([{ body: "1" }]);
});

it("delivers no event of a transaction that a crash then loses", async () => {
  const db = await server({ settings: settingsWith("on") });
  const lab = await openOutbox(db, { script: `${SCRIPT} CREATE TABLE orders (id text)` });
  await db.sql("CHECKPOINT");
  const orders = keys(30);
  const application = await lab.connect();
  await application.query("SET synchronous_commit = off");
  for (const id of orders) await application.query(`INSERT INTO orders VALUES ('${id}'); ${insertOf(id)}`);
  await expect.poll(() => new Set(lab.bodies()), POLL).toEqual(new Set(orders));
  await db.stop();
  await db.resume();
  expect(await lab.sql("SELECT id FROM orders")).toEqual(orders.map((id) => ({ id })));
  await lab.rows([]);
  expect(lab.bodies().toSorted()).toEqual(orders.toSorted());
});

it("leaves a row that appears after the sync, and the rows behind it, for the next batch", async () => {
  const db = await server({ settings: settingsWith("on") });
  const table = await tableIn(db);
  await db.sql(`${insertOf("1")}; ${insertOf("2")}`);
  // A table lock that waits behind the first transaction gets its turn before the second.
  const [holder, writer] = [await db.connect(), await db.connect()];
  onTestFinished(async () => void (await Promise.all([holder.end(), writer.end()])));
  const waiting = (count: number) =>
    expect.poll(() => db.sql("SELECT FROM pg_locks WHERE NOT granted"), POLL).toHaveLength(count);
  await holder.query(`UPDATE onceward_outbox SET id = DEFAULT WHERE body = '2'; BEGIN; LOCK onceward_outbox`);
  const batches: unknown[] = [];
  const take = () =>
    table.process(ORDERS, (rows) => {
      batches.push(rows.map(({ body }) => body));
      return deleteAll(rows);
    });
  const first = take();
  await waiting(1);
  const late = writer.query(`BEGIN; LOCK onceward_outbox;
    INSERT INTO onceward_outbox (id, topic, body) OVERRIDING SYSTEM VALUE VALUES (2, 'orders', 'late'); COMMIT`);
  await waiting(2);
  await holder.query("COMMIT");
  await Promise.all([first, late]);
  await take();
  expect(batches).toEqual([["1"], ["late", "2"]]);
});

it("takes two commits for a batch, and writes nothing without one", async () => {
  const db = await server({ settings: settingsWith("on") });
  const table = await tableIn(db);
  await db.sql(`${insertOf("1")}; ${insertOf("2")}`);
  const nextId = async () => Number((await db.sql("SELECT pg_current_xact_id()::text AS id"))[0]?.id);
  const before = await nextId();
  const changed = [await table.process(ORDERS, deleteAll), await table.process(ORDERS, deleteAll)];
  expect([changed, (await nextId()) - before - 1]).toEqual([[2, 0], 2]);
});

it("delivers while the synchronous replica is stalled", async () => {
  const db = await server({ settings: settingsWith("on") });
  const lab = await openOutbox(db);
  const application = await lab.connect();
  await application.query("SET synchronous_commit = off");
  await (await replicaOf(db, true)).stop();
  for (const [index, key] of keys(3).entries()) {
    await application.query(insertOf(key));
    await lab.receives(keys(index + 1));
  }
  expect(await lab.warnings()).toEqual({});
});
