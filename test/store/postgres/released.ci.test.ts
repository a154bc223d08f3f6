/** A store that 0.2.0 has created. */

import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { IS_SAMPLED } from "../../../src/store/postgres/schema.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { onceward } from "../../cli/process.ts";
import { treeOf } from "../../contract/tree.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { MAIN } from "../../support/program.ts";
import { untilReady } from "../../support/ready.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { countKept, effects, POLL, releasedStoreAt, statementsIn, storeAt } from "./lab.ts";

const tree = treeOf({ commit: "cbf7019" });
const withRelease = it.skipIf(tree === undefined);
const SOON = { periods: { inspectMs: 50 } };

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start({ settings: ["fsync = off"] });
});
afterAll(() => db.remove());

/** A database whose schema an administrator has created with the script of 0.2.0. */
async function createdByAdministrator(): Promise<string> {
  const database = await db.newDatabase();
  const { schemaScript } = await import(`${tree?.path}/src/store/postgres/schema.ts`);
  await db.sql(schemaScript(ROLE), database);
  return database;
}

async function fill(store: IdempotencyStore | undefined, prefix: string): Promise<void> {
  if (store === undefined) throw new Error("no store");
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

withRelease("the owner of the tables drops the samples in pg_stats, and 0.2.0 keeps serving", async () => {
  const database = await db.newDatabase();
  const old = await releasedStoreAt(db.url(database));
  await fill(old, "before");
  expect(await sampledColumns(database)).toEqual(["body", "bytes", "data", "head"]);
  const store = await storeAt(db.url(database), SOON);
  await expect.poll(() => sampledColumns(database), POLL).toEqual([]);
  await fill(old, "after");
  expect([await countKept(store, "before", 20), await countKept(store, "after", 20)]).toEqual([20, 20]);
  expect(await sampledColumns(database)).toEqual([]);
});

withRelease("calls are served while a reader delays dropping the samples, and no table is rewritten", async () => {
  const database = await db.newDatabase();
  await fill(await releasedStoreAt(db.url(database)), "before");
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

withRelease("another role logs the statements that drop the samples", async () => {
  const database = await createdByAdministrator();
  const warn = vi.fn();
  await fill(await storeAt(db.url(database), { ...SOON, logger: { ...silentLogger, warn } }), "k");
  expect(await sampledColumns(database)).not.toEqual([]);
  const advice = () => warn.mock.calls.map(([, message]) => message).filter((text) => text.includes("pg_stats"));
  await expect.poll(advice, POLL).toHaveLength(1);
  await db.sql(statementsIn(advice().join()), database);
  expect([await sampledColumns(database), await db.sql(`SELECT WHERE ${IS_SAMPLED}`, database)]).toEqual([[], []]);
});

withRelease(
  "a sidecar of each version shares it, with a role that may not alter it",
  { timeout: 180_000 },
  async () => {
    onTestFinished(killAll);
    const database = await createdByAdministrator();
    const schema = async () => (await db.client("pg_dump", "--schema-only", database)).replace(/^\\.*/gm, "");
    const before = await schema();
    const start = (main: string) =>
      startProcess({ ONCEWARD_STORE: db.url(database) }, [process.execPath, main, "serve"]);
    const [old, current] = [await start(`${tree?.path}/src/main.ts`), await start(MAIN)];
    const outputs: string[] = [];
    for (const [key, ...sidecars] of [
      ["first", old, current],
      ["second", current, old],
    ] as const) {
      for (const { ready } of sidecars) {
        await untilReady(ready.ops);
        outputs.push((await onceward(["run", key, "--address", ready.listen, "--", "sh", "-c", "echo $$"])).stdout);
      }
    }
    expect(outputs).toEqual([outputs[0], outputs[0], outputs[2], outputs[2]]);
    expect(new Set(outputs).size).toBe(2);
    expect(await schema()).toBe(before);
  },
);
