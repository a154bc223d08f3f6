/** The table's locks, its batches, and the number of rows that its statements read. */
import { expect, it, onTestFinished } from "vitest";
import { parsePostgresUrl } from "../../src/config/postgres/url.ts";
import type { OutboxRow, RowSet, Verdict } from "../../src/store/outbox-port.ts";
import { outboxScript } from "../../src/store/postgres/outbox/schema.ts";
import { PostgresOutbox } from "../../src/store/postgres/outbox/table.ts";
import { POLL } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { ROLE } from "../support/postgres-server.ts";
import { SCRIPT, usePostgres } from "./lab.ts";

const server = usePostgres();
const ORDERS = { topic: "orders", state: "new" } as const;
const rowsOf = (topic: string, count: number, body = "'{}'") =>
  `INSERT INTO onceward_outbox (topic, body) SELECT '${topic}', ${body} FROM generate_series(1, ${count});`;

async function openDatabase(script: string) {
  const database = await server().newDatabase();
  const sql = (text: string) => server().sql(text, database);
  await sql(`${SCRIPT} ALTER TABLE onceward_outbox SET (autovacuum_enabled = false)`);
  await sql("VACUUM ANALYZE onceward_outbox");
  await sql(script);
  const open = (name = "onceward_outbox") => {
    const login = { url: parsePostgresUrl(server().url(database)), passwordFile: "", timeoutMs: POLL.timeout };
    const table = new PostgresOutbox(login, name);
    onTestFinished(() => table.close());
    return table;
  };
  return { sql, open, database };
}

function take(table: PostgresOutbox, set: RowSet, verdict: Verdict = { kind: "delete" }) {
  return table.process(set, async (rows: readonly OutboxRow[]) => new Map(rows.map(({ id }) => [id, verdict])));
}

it("gives a topic to one sidecar at a time", async () => {
  const { open } = await openDatabase(rowsOf("orders", 201) + rowsOf("mails", 1));
  const [first, second] = [open(), open()];
  const taken: number[] = [];
  await first.process(ORDERS, async () => {
    taken.push(await take(second, ORDERS), await take(second, { ...ORDERS, topic: "mails" }));
    return new Map();
  });
  expect([...taken, await take(second, ORDERS)]).toEqual([0, 1, 200]);
});

it.for([
  ["a batch", (table: PostgresOutbox) => take(table, ORDERS)],
  ["the check of its privileges", (table: PostgresOutbox) => table.verify()],
] as const)("lets a migration create an index and then alter the table during %s", async ([, use]) => {
  const { sql, open, database } = await openDatabase(rowsOf("orders", 1));
  const migration = await server().connect(database);
  onTestFinished(() => migration.end());
  await migration.query("BEGIN; CREATE INDEX ON onceward_outbox (key)");
  const used = Promise.allSettled([use(open())]);
  await expect.poll(() => sql("SELECT FROM pg_locks WHERE NOT granted"), POLL).toHaveLength(1);
  await migration.query("ALTER TABLE onceward_outbox ADD note text; COMMIT");
  expect(await used).toMatchObject([{ status: "fulfilled" }]);
});

it("gives no sidecar a new row of a topic until each marked row has a verdict", async () => {
  const kept = "UPDATE onceward_outbox SET pending = '{a}', check_at = now() + (300 - id) * interval '1 hour';";
  const { open } = await openDatabase(rowsOf("orders", 201) + kept + rowsOf("orders", 1) + rowsOf("mails", 1));
  const [first, second] = [open(), open()];
  expect((await first.sample("orders", "newest")).map(({ id }) => id)).not.toContain("1");
  await second.process(ORDERS, async () => {
    expect(await first.markAll("orders")).toBeUndefined();
    return new Map();
  });
  expect(await first.markAll("orders")).toBe(201);
  const { lagMs } = (await first.backlogs(["orders"])).find(({ topic }) => topic === "orders") ?? {};
  expect(lagMs, "the mark is not the start of the lag").toBeLessThan(DAY);
  const check = () => take(first, { ...ORDERS, state: "kept" }, { kind: "keep", pending: ["a"] });
  expect([await check(), await take(second, ORDERS)]).toEqual([200, 0]);
  expect(await second.due(["orders", "mails"])).toEqual([
    { ...ORDERS, state: "kept" },
    { ...ORDERS, topic: "mails" },
  ]);
  expect([await check(), await take(second, ORDERS)]).toEqual([1, 1]);
});

it("marks more rows than one statement takes", async () => {
  const { open } = await openDatabase(`INSERT INTO onceward_outbox (topic, body, pending, check_at)
    SELECT 'orders', '', '{a}', now() FROM generate_series(1, 20001)`);
  expect(await open().markAll("orders")).toBe(20_001);
});

it("ends a batch with the row that reaches 4 MiB", async () => {
  const table = (await openDatabase(rowsOf("orders", 5, "repeat('x', 1500000)"))).open();
  expect([await take(table, ORDERS), await take(table, ORDERS)]).toEqual([3, 2]);
});

it("reports its own topics, however many others there are", async () => {
  const others = "INSERT INTO onceward_outbox (topic, body) SELECT 'a' || n, '' FROM generate_series(1, 500) n;";
  const { open } = await openDatabase(`${rowsOf("orders", 2)} UPDATE onceward_outbox SET error = 'bad'; ${others}`);
  const backlogs = await open().backlogs(["orders"]);
  expect(backlogs).toHaveLength(102);
  expect(backlogs).toContainEqual({ topic: "orders", lagMs: 0, rejected: 2 });
});

it.for(["", "ANALYZE onceward_outbox"])("reads only about a batch of a large backlog: %s", async (analyze) => {
  const kept = `INSERT INTO onceward_outbox (topic, body, pending, check_at)
    SELECT 'orders', '{}', '{a}', now() FROM generate_series(1, 20000);
    INSERT INTO onceward_outbox (topic, body, not_before)
    SELECT 'orders', '{}', now() + (n - 10000) * interval '1 hour' FROM generate_series(1, 20000) n;`;
  const { sql, open } = await openDatabase(kept + rowsOf("mails", 20_000) + rowsOf("orders", 20_000) + analyze);
  const table = open();
  await table.verify();
  await table.backlogs(["orders", "empty"]);
  expect([(await table.sample("orders", "any")).length, await table.sample("mails", "any")]).toEqual([1, []]);
  expect(await table.due(["orders", "empty"])).toEqual(
    ["kept", "delayed", "new"].map((state) => ({ ...ORDERS, state })),
  );
  await take(table, { ...ORDERS, state: "delayed" }, { kind: "keep", pending: ["a"] });
  await take(table, ORDERS, { kind: "keep", pending: ["a"] });
  await take(table, { ...ORDERS, state: "kept" });
  table.close();
  await expect.poll(() => sql("SELECT n_tup_del::int FROM pg_stat_user_tables"), POLL).toEqual([{ n_tup_del: 200 }]);
  const [{ read } = {}] = await sql(`SELECT (seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes))::int
    AS read FROM pg_stat_user_tables`);
  expect(read).toBeLessThan(2000);
});

it("doubts a table without a schema only if another schema has an outbox of that name", async () => {
  const { sql, open } = await openDatabase("CREATE SCHEMA other; CREATE TABLE other.onceward_outbox (id int)");
  expect(await open().doubts()).toEqual([]);
  await sql(`CREATE SCHEMA shop; ${outboxScript("shop.onceward_outbox", undefined)}`);
  expect(await open().doubts()).toMatchObject([
    { message: expect.stringContaining("does not relay shop.onceward_outbox") },
  ]);
  expect(await open("public.onceward_outbox").doubts()).toEqual([]);
});

it("names each index that is missing or invalid, and accepts a renamed one", async () => {
  const { sql, open } = await openDatabase("ALTER INDEX onceward_outbox_topic_check_at_id_idx RENAME TO kept");
  const table = open();
  expect(await table.doubts()).toEqual([]);
  await sql("UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'kept'::regclass");
  expect(await table.doubts()).toMatchObject([{ message: expect.stringContaining("no index for kept rows") }]);
  await sql("DROP INDEX onceward_outbox_topic_coalesce_id_idx, onceward_outbox_topic_idx");
  expect(await table.doubts()).toMatchObject([
    { message: expect.stringContaining("for new and kept and rejected rows") },
  ]);
});

it("looks for the indexes of a partitioned table in each partition", async () => {
  const partition = (n: number) => `CREATE TABLE part${n} PARTITION OF parts FOR VALUES FROM (${n}) TO (${n + 1});`;
  const script = outboxScript("parts", ROLE)
    .replace(/WITH \(.*/, `PARTITION BY RANGE (id); ${partition(1)}`)
    .replaceAll('INDEX ON "parts"', "INDEX ON part1");
  const { sql, open } = await openDatabase(script);
  const table = open("parts");
  expect(await table.doubts()).toEqual([]);
  await sql(partition(2));
  expect(await table.doubts()).toHaveLength(1);
  await sql(outboxScript("parts", undefined).replace(/.*?;/s, ""));
  expect(await table.doubts()).toEqual([]);
});
