/** The application's database has `synchronous_commit = off`, so a crash loses transactions that were visible. */
import { expect, it, onTestFinished } from "vitest";
import { parsePostgresUrl } from "../../src/config/postgres/url.ts";
import type { Decide } from "../../src/store/outbox-port.ts";
import { PostgresOutbox } from "../../src/store/postgres/outbox/table.ts";
import { keys, POLL } from "../service/inbox/lab.ts";
import { replicaOf, server } from "../store/postgres/lab.ts";
import { insertOf, openOutbox, SCRIPT } from "./lab.ts";

/** The long delay leaves the last transactions unwritten. */
const ASYNCHRONOUS = ["synchronous_commit = off", "wal_writer_delay = 10s"];
const ORDERS = { topic: "orders", state: "new" } as const;
const deleteAll: Decide = async (rows) => new Map(rows.map(({ id }) => [id, { kind: "delete" }]));

async function openTable(setting: string) {
  const db = await server({ settings: [`synchronous_commit = ${setting}`, "autovacuum = off"] });
  await db.sql(`${SCRIPT} ${insertOf("1")}; ${insertOf("2")}`);
  const login = { url: parsePostgresUrl(db.url()), passwordFile: "", timeoutMs: POLL.timeout };
  const table = new PostgresOutbox(login, "onceward_outbox");
  onTestFinished(() => table.close());
  return { db, table };
}

it("delivers no event of a transaction that a crash then loses", async () => {
  const db = await server({ settings: ASYNCHRONOUS });
  const lab = await openOutbox(db, { script: `${SCRIPT} CREATE TABLE orders (id text)` });
  await db.sql("CHECKPOINT");
  const orders = keys(30);
  const application = await lab.connect();
  for (const id of orders) await application.query(`INSERT INTO orders VALUES ('${id}'); ${insertOf(id)}`);
  await expect.poll(() => new Set(lab.bodies()), POLL).toEqual(new Set(orders));
  await db.stop();
  await db.resume();
  expect(await lab.sql("SELECT id FROM orders")).toEqual(orders.map((id) => ({ id })));
  await lab.rows([]);
  expect(lab.bodies().toSorted()).toEqual(orders.toSorted());
});

it("leaves a row that appears after the sync, and the rows behind it, for the next batch", async () => {
  const { db, table } = await openTable("off");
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

it.for(["on", "local", "remote_apply"])("takes one commit for a batch with synchronous_commit = %s", async (value) => {
  const { db, table } = await openTable(value);
  const nextId = async () => Number((await db.sql("SELECT pg_current_xact_id()::text AS id"))[0]?.id);
  const before = await nextId();
  await table.verify();
  expect([await table.process(ORDERS, deleteAll), (await nextId()) - before - 1]).toEqual([2, 1]);
});

it("delivers while the synchronous replica is stalled", async () => {
  const db = await server({ settings: ASYNCHRONOUS });
  const lab = await openOutbox(db);
  await (await replicaOf(db, true)).stop();
  for (const [index, key] of keys(3).entries()) {
    await lab.insert(key);
    await lab.receives(keys(index + 1));
  }
  expect(await lab.warnings()).toEqual({});
});
