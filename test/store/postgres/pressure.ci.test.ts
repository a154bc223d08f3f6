/** Locked tables, bursts of calls and a lack of connections. */
import { randomBytes } from "node:crypto";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import { parsePostgresUrl } from "../../../src/config/postgres/url.ts";
import { DEFAULT_DURABILITY } from "../../../src/config/redis/durability.ts";
import { CHUNK_BYTES } from "../../../src/domain/inbox/event.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { DatabaseClock } from "../../../src/store/postgres/clock.ts";
import { Session } from "../../../src/store/postgres/session.ts";
import { Sweep } from "../../../src/store/postgres/sweep.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { completeCommand, resultOf } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { narrow } from "../../support/subject.ts";
import { at, begin, effect, POLL, server, serving, storeAt } from "./lab.ts";

const NEVER = 2 ** 30;

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start({ settings: ["fsync = off"] });
});
afterAll(() => db.remove());

const backends = (database: string) => `FROM pg_stat_activity WHERE datname = '${database}' AND usename = '${ROLE}'`;

describe("a lock that outlasts the timeout", () => {
  it.each(["LOCK onceward.records", "REINDEX INDEX onceward.records_pkey"])(
    "makes the sidecar not ready, so that it stops adding connections: %s",
    async (sql) => {
      const database = await db.newDatabase();
      const first = await storeAt(db.url(database));
      await effect(first, "done");
      await first.close();
      const store = await storeAt(db.url(database), { timeoutMs: 1000 });
      await serving(store);
      const admin = await db.connect(database);
      await admin.query(`BEGIN; ${sql}`);
      await expect(store.get(at("done"))).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
      await expect.poll(() => store.status().reason, POLL).toMatch(/lock timeout.*VACUUM FULL or REINDEX/);
      expect((await db.sql(`SELECT ${backends(database)} AND wait_event_type = 'Lock'`)).length).toBeLessThanOrEqual(4);
      await admin.end();
      await expect.poll(async () => (await begin(store, "done")).kind, POLL).toBe("replay");
    },
  );

  it("keeps no background write waiting if the table can still be read", async () => {
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database), { timeoutMs: 5000, periods: { sweepMs: 100, duplicatesMs: 10 } });
    await effect(store, "done");
    const admin = await db.connect(database);
    await admin.query("BEGIN; LOCK onceward.records IN SHARE MODE");
    expect((await begin(store, "done")).kind).toBe("replay");
    await expect.poll(() => JSON.stringify(store.status().warnings), POLL).toMatch(/could not obtain lock/);
    expect(await db.sql(`SELECT query ${backends(database)} AND wait_event_type = 'Lock'`)).toEqual([]);
    await admin.end();
  });
});

describe("a Begin that fails", () => {
  async function storeWhoseInserts(run: string) {
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database));
    await serving(store);
    await db.sql(
      `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${run}; RETURN NEW; END $$;
      CREATE TRIGGER fail BEFORE INSERT ON onceward.records FOR EACH ROW EXECUTE FUNCTION fail()`,
      database,
    );
    return store;
  }

  it.each(["53100", "58030", "XX001"])("is known not to be stored after error %s, and is reported", async (refusal) => {
    const store = await storeWhoseInserts(`RAISE 'bad disk' USING ERRCODE = '${refusal}'`);
    await expect(begin(store, "k")).rejects.toMatchObject({ refusal, isNotStored: true });
    expect(store.status().warnings.find(({ code }) => code === "CALLS_REJECTED")?.message).toContain("bad disk");
    expect(await store.get(at("k"))).toMatchObject({ kind: "not_found" });
    await expect
      .poll(() => store.status(), POLL)
      .toMatchObject({ serving: false, reason: expect.stringContaining("bad disk") });
  });

  it.each([
    ["its connection ends", "PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60)"],
    ["the error could be a pooler's", "RAISE system_error"],
  ])("may be stored if %s", async (_, sql) => {
    const store = await storeWhoseInserts(sql);
    await expect(begin(store, "k")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", isNotStored: false });
  });

  it("is known not to be stored while the database rejects connections", async () => {
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database));
    await serving(store);
    await db.sql(`ALTER DATABASE ${database} CONNECTION LIMIT 0`);
    await db.sql(`SELECT pg_terminate_backend(pid, 60000) ${backends(database)}`);
    await expect.poll(() => begin(store, "k").catch((error) => error.isNotStored), POLL).toBe(true);
  });
});

describe("at a connection limit", () => {
  it("a sidecar with one connection is not ready, logs why, and serves once the limit is raised", async () => {
    const database = await db.newDatabase();
    await db.sql(`ALTER DATABASE ${database} CONNECTION LIMIT 3`);
    const first = await storeAt(db.url(database));
    await effect(first, "done");
    const warn = vi.fn();
    const second = await storeAt(db.url(database), { logger: { ...silentLogger, warn } });
    const need = "two connections, and uses up to five more for the inbox";
    const reason = expect.stringContaining(need);
    expect([first.status().serving, second.status()]).toMatchObject([true, { serving: false, reason }]);
    expect(warn).toHaveBeenCalledWith(expect.objectContaining({ reason }), "PostgreSQL cannot be used");
    await db.sql(`ALTER DATABASE ${database} CONNECTION LIMIT 4`);
    await serving(second);
    expect((await begin(second, "done")).kind).toBe("replay");
  });

  it.each([2, 4, 100])("the inbox accepts every event with a limit of %i", async (limit) => {
    const database = await db.newDatabase();
    await db.sql(`ALTER DATABASE ${database} CONNECTION LIMIT ${limit}`);
    const store = await storeAt(db.url(database));
    const inbox = await store.inbox.open();
    const queues = Array.from({ length: 6 }, () => new TestQueue(inbox));
    const connections = async () => (await db.sql(`SELECT ${backends(database)}`)).length;
    await Promise.all(queues.map((queue) => queue.claim()));
    await expect.poll(connections, POLL).toBe(Math.min(limit, 3));
    const add = (queue: TestQueue, n: number) =>
      queue.add(`e${n}`, n === 0 ? { body: randomBytes(CHUNK_BYTES + 1) } : {});
    for (let n = 0; n < 10; n++) {
      expect(await Promise.all(queues.map((queue) => add(queue, n)))).toEqual(queues.map(() => "accepted"));
    }
    expect(await connections()).toBeLessThanOrEqual(limit);
    if (limit > 7) expect(await connections()).toBe(7);
    expect(store.status().serving).toBe(true);
  });
});

it("a sidecar is not ready while the server cannot read the file of the records", async () => {
  const own = await server({ settings: ["fsync = off"] });
  const database = await own.newDatabase();
  const store = await storeAt(own.url(database));
  await effect(store, "done");
  const [{ path } = {}] = await own.sql("SELECT pg_relation_filepath('onceward.records') AS path", database);
  const file = join(own.data, String(path));
  await own.stop("SIGINT");
  renameSync(file, `${file}.away`);
  await own.resume();
  await expect.poll(() => store.status().reason, POLL).toMatch(/could not open file.*check the server's disk/);
  await expect(begin(store, "new")).rejects.toThrow(/could not open file/);
  expect(store.status().serving).toBe(false);
  renameSync(`${file}.away`, file);
  await serving(store);
  expect([(await begin(store, "done")).kind, (await begin(store, "new")).kind]).toEqual(["replay", "started"]);
});

describe("replays of large results", () => {
  async function largeEffect(store: IdempotencyStore, key: string, bytes: number): Promise<void> {
    const { record } = narrow("started", await begin(store, key));
    await store.complete(at(key), completeCommand(record.token, { result: resultOf(bytes) }));
  }

  it.each(["hex", "escape"])("each get their own body in a burst, with bytea_output = %s", async (output) => {
    const database = await db.newDatabase();
    await db.sql(`ALTER DATABASE ${database} SET bytea_output = '${output}'`);
    const store = await storeAt(db.url(database));
    const sizes = Array.from({ length: 24 }, (_, n) => 200_000 + n);
    await Promise.all(sizes.map((size) => largeEffect(store, `k${size}`, size)));
    const burst = [...sizes, ...sizes, ...sizes];
    const replays = await Promise.all(burst.map((size) => begin(store, `k${size}`)));
    expect(replays.map((one) => narrow("replay", one).record.result?.body?.length)).toEqual(burst);
  });

  it("never fail open if only the body cannot be read", async () => {
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database), { periods: { sweepMs: NEVER, duplicatesMs: NEVER } });
    await largeEffect(store, "k", 200_000);
    await db.sql(`ALTER DATABASE ${database} CONNECTION LIMIT 1`);
    await db.sql(`SELECT pg_terminate_backend(pid, 60000) ${backends(database)} AND query NOT LIKE '%onceward.swap(%'`);
    await expect(begin(store, "k")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", neverFailOpen: true });
  });
});

describe("the upkeep connection", () => {
  async function sessionOn(database: string, timeoutMs: number): Promise<Session> {
    const session = new Session({
      login: { url: parsePostgresUrl(db.url(database)), passwordFile: "", timeoutMs },
      ...{
        strict: undefined,
        durability: DEFAULT_DURABILITY,
        retentionMax: durationMs(NEVER),
        time: new DatabaseClock(),
      },
      ...{ clock: systemClock, logger: silentLogger },
    });
    onTestFinished(() => session.close());
    await expect.poll(() => session.check().then(() => session.obstacle), POLL).toBeUndefined();
    return session;
  }

  it("rejects the reads that it has no time for, and does not suspect the server", async () => {
    const session = await sessionOn(await db.newDatabase(), 3000);
    const checkedAt = session.committedAt;
    const reads = await Promise.allSettled(Array.from({ length: 40 }, () => session.read("SELECT pg_sleep(0.1)")));
    expect(reads.at(-1)).toMatchObject({ reason: { message: expect.stringContaining("other calls used") } });
    await session.read("SELECT");
    expect([session.committedAt, session.obstacle]).toEqual([checkedAt, undefined]);
  });

  it("sweeps large bodies in several steps", async () => {
    const database = await db.newDatabase();
    const sweep = new Sweep(await sessionOn(database, 30_000));
    await db.sql(
      `INSERT INTO onceward.records (rev, due, expires, id, data, body)
      SELECT 1, 1, 1, int4send(n), 'x', repeat('x', 1024 * 1024)::bytea FROM generate_series(1, 20) n`,
      database,
    );
    expect([await sweep.step(), sweep.removed.expired]).toEqual([true, 16]);
    expect([await sweep.step(), sweep.removed.expired]).toEqual([false, 20]);
  });
});
