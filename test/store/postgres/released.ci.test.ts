/** A store that 0.2.0 has created. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { IS_SAMPLED } from "../../../src/store/postgres/schema.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { onceward } from "../../cli/process.ts";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { PostgresServer } from "../../support/postgres-server.ts";
import { untilReady } from "../../support/ready.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { countKept, effects, POLL, statementsIn, storeAt } from "./lab.ts";

const recorded = unpackSnapshot("0.2.0-cbf7019", "postgres-schema");
const script = (name: string) => readFileSync(join(recorded.path, name), "utf8");
const SOON = { periods: { inspectMs: 50 } };

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start({ settings: ["fsync = off"] });
});
afterAll(() => db.remove().finally(recorded.remove));

/** A database whose schema an administrator has created with the script of 0.2.0. */
async function createdByAdministrator(): Promise<string> {
  const database = await db.newDatabase();
  await db.sql(script("administrator.sql"), database);
  return database;
}

/** A database whose schema a sidecar of 0.2.0 has created and filled, so that the sidecars' role owns the tables. */
async function createdBySidecar(): Promise<string> {
  const database = await db.newDatabase();
  await db.sql(script("sidecar.sql"), database);
  // Without this, the store would notice the restore and report a loss.
  await db.sql("UPDATE onceward.run SET xid = pg_current_xact_id()::xid", database);
  return database;
}

async function fill(store: IdempotencyStore, prefix: string): Promise<void> {
  await effects(store, prefix, 20);
  const queue = new TestQueue(await store.inbox.open());
  for (const key of ["a", "b", "c"]) await queue.add(key, { body: Buffer.from(`personal ${key}`) });
}

async function sampledColumns(database: string): Promise<unknown[]> {
  await db.sql("ANALYZE", database);
  const sql = `SELECT attname FROM pg_stats
    WHERE schemaname = 'onceward' AND attname IN ('data', 'body', 'head', 'bytes', 'rest') ORDER BY 1`;
  return (await db.sql(sql, database)).map(({ attname }) => attname);
}

it("a new store keeps results and event bodies out of pg_stats", async () => {
  const database = await db.newDatabase();
  await fill(await storeAt(db.url(database)), "k");
  expect(await sampledColumns(database)).toEqual([]);
});

it("the owner of the tables drops the samples in pg_stats", async () => {
  const database = await createdBySidecar();
  expect(await sampledColumns(database)).toEqual(["body", "bytes", "data", "head"]);
  const store = await storeAt(db.url(database), SOON);
  await expect.poll(() => sampledColumns(database), POLL).toEqual([]);
  await fill(store, "after");
  expect(await countKept(store, "after", 20)).toBe(20);
  expect(await sampledColumns(database)).toEqual([]);
});

it("calls are served while a reader delays dropping the samples, and no table is rewritten", async () => {
  const database = await createdBySidecar();
  await db.sql("ANALYZE", database);
  const files = () => db.sql("SELECT pg_relation_filenode('onceward.records') AS file", database);
  const before = await files();
  const reader = await db.connect(database);
  onTestFinished(() => reader.end());
  await reader.query("BEGIN; LOCK onceward.records IN ACCESS SHARE MODE");
  const store = await storeAt(db.url(database), SOON);
  const waiting = () => db.sql("SELECT FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND NOT granted");
  await expect.poll(waiting, POLL).not.toEqual([]);
  for (let round = 0; round < 20; round++) await effects(store, `during-${round}-`, 5);
  await reader.query("COMMIT");
  await expect.poll(() => sampledColumns(database), POLL).toEqual([]);
  expect(await files()).toEqual(before);
});

it("another role logs the statements that drop the samples", async () => {
  const database = await createdByAdministrator();
  const warn = vi.fn();
  await fill(await storeAt(db.url(database), { ...SOON, logger: { ...silentLogger, warn } }), "k");
  expect(await sampledColumns(database)).not.toEqual([]);
  const advice = () => warn.mock.calls.map(([, message]) => message).filter((text) => text.includes("pg_stats"));
  await expect.poll(advice, POLL).toHaveLength(1);
  await db.sql(statementsIn(advice().join()), database);
  expect([await sampledColumns(database), await db.sql(`SELECT WHERE ${IS_SAMPLED}`, database)]).toEqual([[], []]);
});

it("a sidecar serves it with a role that may not alter it", { timeout: 180_000 }, async () => {
  onTestFinished(killAll);
  const database = await createdByAdministrator();
  const schema = async () => (await db.client("pg_dump", "--schema-only", database)).replace(/^\\.*/gm, "");
  const before = await schema();
  const { ready } = await startProcess({ ONCEWARD_STORE: db.url(database) });
  await untilReady(ready.ops);
  const run = async () => (await onceward(["run", "k", "--address", ready.listen, "--", "sh", "-c", "echo $$"])).stdout;
  const first = await run();
  expect([first, await run()]).toEqual([expect.stringMatching(/^\d+/), first]);
  expect(await schema()).toBe(before);
});
