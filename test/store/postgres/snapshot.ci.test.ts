/** What an idle sidecar costs while a long transaction keeps the deleted rows. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { sourceIdOf } from "../../../src/domain/inbox/entry.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { schemaScript } from "../../../src/store/postgres/schema.ts";
import { completeCommand } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { narrow } from "../../support/subject.ts";
import { at, begin, POLL, storeAt } from "./lab.ts";

const PERIODS = { periods: { sweepMs: 50, inspectMs: 100 } };

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start({ settings: ["fsync = off", "shared_preload_libraries = pg_stat_statements"] });
  await db.sql("CREATE EXTENSION pg_stat_statements");
});
afterAll(() => db.remove());

async function holdSnapshot(database: string) {
  const report = await db.connect(database);
  onTestFinished(() => report.end());
  await report.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT");
  return report;
}

/** The buffers per call of each statement of the sidecars since the last reset. */
function statements() {
  return db.sql<{ query: string; calls: number; buffers: number }>(`
    SELECT query, calls::int, ((shared_blks_hit + shared_blks_read) / calls)::int AS buffers FROM pg_stat_statements
    WHERE userid = '${ROLE}'::regrole`);
}

/** Resets the statistics, and waits until the sidecar has looked for old snapshots several times. */
async function afterInspections(): Promise<void> {
  await db.sql("SELECT pg_stat_statements_reset()");
  const calls = async () => (await statements()).find(({ query }) => query.includes("pg_stat_activity"))?.calls ?? 0;
  await expect.poll(calls, POLL).toBeGreaterThan(3);
}

async function census(store: IdempotencyStore): Promise<number> {
  let [total, cursor] = [0, ""];
  do {
    const { counted, next } = await store.census({ namespace: "default", limit: 70, cursor });
    for (const { records } of counted.values()) total += records;
    cursor = next;
  } while (cursor !== "");
  return total;
}

it.each([20_000, 200_000])(
  "no poll reads the %i rows that expired under a snapshot",
  { timeout: 180_000 },
  async (count) => {
    const database = await db.newDatabase();
    await db.sql(schemaScript(ROLE), database);
    const source = { namespace: "default", source: "hooks" };
    const [id, numbers] = [sourceIdOf(source), `FROM generate_series(1, ${count}) n`];
    await db.sql(
      `INSERT INTO onceward.records SELECT 1, n, n, n, int4send(n), 'default', 'x' ${numbers};
    INSERT INTO onceward.events SELECT '${id}', n, n ${numbers};
    INSERT INTO onceward.entries SELECT '${id}', 'main', false, '!' || n, 1 ${numbers}`,
      database,
    );
    await holdSnapshot(database);
    await db.sql("DELETE FROM onceward.events; DELETE FROM onceward.entries", database);
    const store = await storeAt(db.url(database), PERIODS);
    const queue = new TestQueue(await store.inbox.open(), source);
    await queue.add("waiting");
    await begin(store, "running");
    // Each commit leaves an old version of the source's row. The last one pauses the queue.
    for (let n = 0; n < count / 1000; n++) await queue.inbox.setPaused(queue, n % 2 === 1);
    await expect.poll(() => store.status().shards[0]?.removed?.expired, { ...POLL, timeout: 150_000 }).toBe(count);
    const poll = async () => [await census(store), await queue.claim(), (await queue.status())?.queues[0]?.waiting];
    await db.sql("ANALYZE", database);
    await afterInspections();
    await poll();

    await afterInspections();
    expect(await poll()).toEqual([1, [], 1]);
    const costs = await statements();
    expect(costs.filter(({ query }) => query.includes("SKIP LOCKED"))).not.toEqual([]);
    // A poll reads under 10, but planning a function again after ANALYZE reads about 100 from the catalog.
    expect(costs.filter(({ buffers }) => buffers > 200)).toEqual([]);
  },
);

it("a census under a snapshot counts a record behind 100,000 others that share their creation times", async () => {
  const database = await db.newDatabase();
  const store = await storeAt(db.url(database), { ...PERIODS, timeoutMs: 20_000 });
  await begin(store, "last");
  await db.sql(
    `UPDATE onceward.records SET created = 60000;
    INSERT INTO onceward.records SELECT 1, NULL, NULL, n / 2, int4send(n), 'default', 'x'
    FROM generate_series(1, 100000) n`,
    database,
  );
  await holdSnapshot(database);
  await afterInspections();
  await store.census({ namespace: "default", limit: 1, cursor: "" });
  await db.sql("DELETE FROM onceward.records WHERE data = 'x'", database);
  expect(await census(store)).toBe(1);
});

it("polls see every change under a snapshot, and the sweep catches up after it", async () => {
  const database = await db.newDatabase();
  const [store, other] = [await storeAt(db.url(database), PERIODS), await storeAt(db.url(database))];
  const keys = Array.from({ length: 250 }, (_, n) => `k${n}`);
  const tokens = await Promise.all(keys.map(async (key) => narrow("started", await begin(other, key)).record.token));
  // Makes them old. Most get a creation time of their own, and some share one.
  await db.sql(
    `UPDATE onceward.records r SET created = least(n, 200)
    FROM (SELECT id, row_number() OVER () AS n FROM onceward.records) numbered WHERE r.id = numbered.id`,
    database,
  );
  const report = await holdSnapshot(database);
  await afterInspections();
  expect([await census(store), await census(store)]).toEqual([250, 250]);
  await Promise.all(tokens.slice(0, 30).map((token, n) => other.complete(at(`k${n}`), completeCommand(token))));
  await begin(other, "new");
  expect(await census(store)).toBe(221);

  const queue = new TestQueue(await store.inbox.open());
  const sender = new TestQueue(await other.inbox.open(), queue);
  for (const key of ["first", "second"]) {
    expect([await queue.claim(), await queue.claim()]).toEqual([[], []]);
    await sender.add(key);
    expect(await queue.claim()).toEqual([key]);
  }
  expect(await queue.inbox.sources(queue.namespace)).toHaveLength(1);
  await sender.with({ source: "another" }).add("third");
  expect(await queue.inbox.sources(queue.namespace)).toHaveLength(2);

  // As a merge does, this writes rows with old times and then notifies the sidecars.
  await begin(other, "merged");
  await other.close();
  await db.sql(
    `UPDATE onceward.records SET created = 500 WHERE created = (SELECT max(created) FROM onceward.records);
    INSERT INTO onceward.records (rev, due, expires, id, data) VALUES (1, 1, 1, 'expired', 'x');
    UPDATE onceward.writers SET stale = true`,
    database,
  );
  expect(await census(store)).toBe(222);
  await report.query("COMMIT");
  await expect.poll(() => db.sql("SELECT FROM onceward.records WHERE id = 'expired'", database), POLL).toEqual([]);
});
