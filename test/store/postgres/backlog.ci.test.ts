/** A backlog can build up faster than the planner's statistics follow. No statement may then read all of it. */
import { expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { sourceIdOf } from "../../../src/domain/inbox/entry.ts";
import { numbered, TestQueue } from "../../support/inbox-queue.ts";
import { ROLE } from "../../support/postgres-server.ts";
import { effects, server, storeAt } from "./lab.ts";

const SETTINGS = ["fsync = off", "autovacuum = off", "shared_preload_libraries = pg_stat_statements"];
/** Enough rows that each table and primary key exceeds the limit below. */
const BACKLOG = 30_000;
/** A call may read this many blocks, and those of one lookup for each row that it returns. */
const BLOCKS_MAX = 250;
const LOOKUP_BLOCKS = 4;

type Prepare = (queue: TestQueue, analyze: () => Promise<unknown>) => Promise<unknown>;

const STATISTICS: Readonly<Record<string, Prepare>> = {
  "are missing": async () => {},
  "describe empty tables": (_, analyze) => analyze(),
  "describe a few events": (queue, analyze) =>
    queue
      .addAll(numbered(3, "old"))
      .then(analyze)
      .then(() => queue.drain()),
  "describe another source": (queue, analyze) => queue.with({ source: "other" }).addAll(numbered(300)).then(analyze),
  "describe a drained queue": async (queue, analyze) => {
    await queue.addAll(numbered(300, "old"));
    await queue.drain();
    await queue.trim({ keepBytes: 0 });
    await analyze();
  },
};

/** Makes each kind of call on a few events. */
async function useInbox(queue: TestQueue, prefix: string): Promise<void> {
  const keys = numbered(4, prefix);
  await Promise.all(keys.map((key, n) => queue.add(key, n < 2 ? {} : { stream: key })));
  expect((await queue.claim({ count: 4, retriesFirst: true })).sort()).toEqual(keys);
  await Promise.all(keys.map((key) => queue.body(key)));
  await queue.status();
  await queue.step({ results: keys.map((key) => queue.result("done", key)), count: 1, probe: true });
  for (const set of ["line", "parked", "dead"] as const) await queue.list(set, { limit: 4 });
  await queue.events({ limit: 4 });
  expect((await queue.trim({ keepBytes: 0 })).deleted).toBeGreaterThanOrEqual(4);
}

it.each(Object.entries(STATISTICS))("no statement reads a backlog if the statistics %s", async (_, prepare) => {
  const db = await server({ settings: SETTINGS });
  const database = await db.newDatabase();
  const store = await storeAt(db.url(database));
  const queue = new TestQueue(await store.inbox.open());
  await prepare(queue, () => db.sql("VACUUM ANALYZE", database));
  await useInbox(queue, "first"); // loads the catalog, whose blocks count too
  await effects(store, "first", 4);
  const id = sourceIdOf(queue);
  const names = `FROM generate_series(1, ${BACKLOG}) n, repeat(md5(n::text), 3) name`;
  await db.sql(
    `INSERT INTO onceward.entries SELECT '${id}', 'main', false, name, 4e15 + n ${names};
    INSERT INTO onceward.events SELECT '${id}', name ${names};
    INSERT INTO onceward.heads SELECT '${id}', name, '' ${names};
    INSERT INTO onceward.chunks SELECT '${id}', name, 0, '' ${names};
    INSERT INTO onceward.records SELECT 1, 4e12, 4e12, NULL, name::bytea, NULL, '' ${names}`,
    database,
  );
  await db.sql("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()");

  await useInbox(queue, "second");
  await effects(store, "second", 4);
  const costs = await db.sql<{ query: string; blocks: number }>(`
    SELECT query, ((shared_blks_hit + shared_blks_read - ${LOOKUP_BLOCKS} * rows) / calls)::int AS blocks
    FROM pg_stat_statements WHERE userid = '${ROLE}'::regrole`);
  expect(costs.filter(({ query }) => query.includes("onceward.entries"))).not.toEqual([]);
  expect(costs.filter(({ blocks }) => blocks > BLOCKS_MAX)).toEqual([]);
});

it("no page of a list sorts the rest of its table before the first ANALYZE", async () => {
  const db = await server({ settings: SETTINGS });
  const database = await db.newDatabase();
  const store = await storeAt(db.url(database));
  const queue = new TestQueue(await store.inbox.open());
  const readPages = async () => {
    await store.list({ namespace: "default", cursor: "", limit: 100, states: new Set(), olderThan: durationMs(0) });
    await store.indexes.read("audit:default", 0, { limit: 250 });
    for (const set of ["line", "dead"] as const) await queue.list(set, { limit: 250 });
    await queue.events({ limit: 250 });
  };
  await queue.add("first");
  await readPages(); // loads the catalog
  const id = sourceIdOf(queue);
  const names = `FROM generate_series(1, ${2 * BACKLOG}) n, repeat(md5(n::text), 3) name`;
  await db.sql(
    `INSERT INTO onceward.entries SELECT '${id}', 'main', n % 2 = 0, name, 0 ${names};
    INSERT INTO onceward.events SELECT '${id}', name ${names};
    INSERT INTO onceward.index_rows SELECT 'audit:default', name::bytea, '' ${names};
    INSERT INTO onceward.records SELECT 1, NULL, NULL, n, substr(name, 1, 24)::bytea, 'default', name::bytea ${names}`,
    database,
  );
  await db.sql("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()");
  await readPages();
  const costs = await db.sql<{ query: string; blocks: number }>(`
    SELECT query, ((shared_blks_hit + shared_blks_read - rows) / calls)::int AS blocks
    FROM pg_stat_statements WHERE userid = '${ROLE}'::regrole AND query LIKE '%ORDER BY%'`);
  expect(costs.length).toBeGreaterThanOrEqual(4);
  expect(costs.filter(({ blocks }) => blocks > BLOCKS_MAX)).toEqual([]);
});

it("reads the heads of concurrent calls in one statement, each from its own source", async () => {
  const db = await server({ settings: SETTINGS });
  const inbox = await (await storeAt(db.url(await db.newDatabase()))).inbox.open();
  const first = new TestQueue(inbox);
  const second = first.with({ source: "other" });
  await Promise.all([first.add("a"), second.add("b")]);
  await db.sql("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()");
  const reads = [first, second].flatMap((queue) => ["a", "b", "a"].map((key) => inbox.head(queue, queue.eventId(key))));
  expect((await Promise.all(reads)).map((head) => head?.details.key ?? "")).toEqual(["a", "", "a", "", "b", ""]);
  const calls = await db.sql("SELECT calls::int FROM pg_stat_statements WHERE query LIKE '%onceward.heads%'");
  expect(calls).toEqual([{ calls: 1 }]);
});
