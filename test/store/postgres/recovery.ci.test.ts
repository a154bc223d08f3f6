/** What a crash, a failover and a restore lose, and what is reported. */
import { describe, expect, it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { checkpointCommand, completeCommand } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { type PostgresServer, startPooler } from "../../support/postgres-server.ts";
import { narrow } from "../../support/subject.ts";
import {
  ACCEPTS_LAG,
  at,
  begin,
  countKept,
  effect,
  effects,
  isInGap,
  owned,
  POLL,
  replicaOf,
  server,
  serving,
  storeAt,
} from "./lab.ts";

/** Waits until every sidecar has checked its commits after a recovery. */
async function settled(db: PostgresServer, database: string, ...stores: IdempotencyStore[]): Promise<void> {
  const sql = "SELECT state NOT LIKE '%recovery%' AND EXISTS (SELECT FROM onceward.run) AS done FROM onceward.meta";
  await expect.poll(async () => (await db.sql(sql, database))[0]?.done, POLL).toBe(true);
  for (const store of stores) await eventually(() => store.get(at("any")), POLL);
}

describe("nothing is lost or reported", () => {
  it("after a crash, although the server commits asynchronously by default", async () => {
    const db = await server({ settings: ["synchronous_commit = off", "wal_writer_delay = 10s"] });
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database));
    const queue = new TestQueue(await store.inbox.open());
    await effects(store, "k", 50);
    await db.stop();
    await db.resume();
    expect(await countKept(store, "k", 50)).toBe(50);
    await eventually(() => queue.add("event"), POLL);
    await db.stop();
    await db.resume();
    await settled(db, database, store);
    expect([await queue.drain(), store.status().gaps]).toEqual([["event"], []]);
  });

  it("after a clean restart of the server and of all sidecars", async () => {
    const db = await server();
    const url = db.url(await db.newDatabase());
    const before = await storeAt(url);
    await effect(before, "k0");
    await before.close();
    await db.stop("SIGINT");
    await db.resume();
    const store = await storeAt(url, { strict: true });
    expect([await countKept(store, "k", 1), store.status().gaps]).toEqual([1, []]);
  });

  it("after a failover to a synchronous replica under traffic", async () => {
    const primary = await server();
    const [database, pooler] = [await primary.newDatabase(), owned(await startPooler(primary))];
    const replica = await replicaOf(primary, true);
    const stores = [await storeAt(pooler.url(database)), await storeAt(pooler.url(database))];
    expect(stores[0]?.status().durability).toContain("synchronous_standby_names = 'standby'");
    const done = [0, 0];
    // PgBouncer can hide the whole failover from a sidecar, whose calls then never fail.
    let isStopping = false;
    const traffic = stores.map(async (store, n) => {
      for (; !isStopping; done[n] = (done[n] ?? 0) + 1) await effect(store, `s${n}-${done[n]}`);
    });
    const stopped = Promise.allSettled(traffic);
    await expect.poll(() => Math.min(...done), POLL).toBeGreaterThan(20);
    await primary.stop();
    await replica.promote();
    pooler.pointAt(replica);
    isStopping = true;
    await stopped;
    await settled(replica, database, ...stores);
    for (const [n, store] of stores.entries()) {
      expect([await countKept(store, `s${n}-`, done[n] ?? 0), store.status().gaps]).toEqual([done[n], []]);
    }
  });
});

describe("without its synchronous replica", () => {
  const WAITING = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
  const CANCELLED = { neverFailOpen: true, message: expect.stringContaining("synchronous replica was cancelled") };

  /** Cancels every wait for the replica during `work`. Each such commit stays, on the primary alone. */
  async function cancellingWaits(primary: PostgresServer, work: () => Promise<void>): Promise<void> {
    const admin = await primary.connect();
    let isDone = false;
    const cancelling = (async () => {
      for (; !isDone; await sleep(20)) await admin.query(`SELECT pg_cancel_backend(pid) ${WAITING}`);
      await admin.end();
    })();
    try {
      await work();
    } finally {
      isDone = true;
      await cancelling;
    }
  }

  it.each(["on", "local", "off"])(
    "with synchronous_commit = %s, another sidecar does not acknowledge the retry of an unconfirmed write",
    async (value) => {
      const primary = await server({ settings: [`synchronous_commit = ${value}`] });
      const url = primary.url(await primary.newDatabase());
      const replica = await replicaOf(primary, true);
      const setUp = await storeAt(url);
      const tokenOf = async (key: string) => narrow("started", await begin(setUp, key)).record.token;
      const complete = completeCommand(await tokenOf("complete"));
      const checkpoint = checkpointCommand(await tokenOf("checkpoint"), { step: 1n });
      const advance = {
        mode: "monotonic",
        sequence: 1n,
        expected: 0n,
        epoch: 0n,
        tiebreak: 0n,
        attemptId: "a",
      } as const;
      const writes: Record<string, (store: IdempotencyStore) => Promise<unknown>> = {
        Begin: (store) => begin(store, "begin", "mine"),
        Complete: (store) => store.complete(at("complete"), complete),
        Checkpoint: (store) => store.checkpoint(at("checkpoint"), checkpoint),
        Advance: (store) => store.sequences.advance({ namespace: "default", stream: "s" }, advance),
      };
      // Each call gets a sidecar that has not seen a failure yet.
      const calls = await Promise.all(
        Object.entries(writes).flatMap(([rpc, write]) =>
          [rpc, `${rpc} again`].map(async (name) => ({ name, write, store: await storeAt(url) })),
        ),
      );
      await replica.stop();
      await cancellingWaits(primary, async () => {
        for (const { name, write, store } of calls) await expect(write(store), name).rejects.toMatchObject(CANCELLED);
      });
      await replica.resume();
      expect(await eventually(() => setUp.complete(at("complete"), complete))).toMatchObject({
        kind: "already_stored",
      });
    },
  );

  it("acknowledges nothing, also not to a retry, and leaves few connections waiting", async () => {
    const primary = await server();
    const database = await primary.newDatabase();
    const replica = await replicaOf(primary, true);
    const store = await storeAt(primary.url(database));
    await replica.stop();
    // The first Begin is committed on the primary alone. The second one finds it, and would resume it.
    await cancellingWaits(primary, async () => {
      for (const _ of [1, 2]) await expect(begin(store, "k", "mine")).rejects.toMatchObject(CANCELLED);
    });
    const impatient = await storeAt(primary.url(database), { timeoutMs: 300, firstCheckMs: 100 });
    await expect.poll(() => impatient.status().reason, POLL).toMatch(/a commit that waits for a replica/);
    expect((await primary.sql(`SELECT ${WAITING}`)).length).toBeLessThanOrEqual(3);
    await replica.resume();
    await serving(impatient);
    expect(await eventually(() => begin(store, "k", "mine"), POLL)).toMatchObject({ kind: "started" });
  });
});

describe("a gap window covers every lost effect", () => {
  it("after a lagging replica is promoted behind PgBouncer, and a lost attempt can complete", async () => {
    const primary = await server();
    const [database, pooler] = [await primary.newDatabase(), owned(await startPooler(primary))];
    const [store, strict] = [
      await storeAt(pooler.url(database), { ...ACCEPTS_LAG, timeoutMs: 10_000 }),
      await storeAt(pooler.url(database), { ...ACCEPTS_LAG, strict: true }),
    ];
    const startedAt = Date.now();
    await effects(store, "kept", 10);
    const replica = await replicaOf(primary);
    await replica.stop();
    const lost = [...(await effects(store, "lost", 100)), await effect(strict, "strict")];
    const { record } = narrow("started", await begin(store, "running", "mine"));
    await primary.stop();
    await replica.resume();
    await replica.promote();
    pooler.pointAt(replica);
    // The first call that succeeds has already found the loss.
    expect([await countKept(store, "kept", 10), await countKept(store, "lost", 100)]).toEqual([10, 0]);
    expect(lost.filter((time) => !isInGap(store, time))).toEqual([]);
    expect(store.status().gaps[0]?.from).toBeGreaterThan(startedAt - 60_000);
    expect(await store.complete(at("running"), completeCommand(record.token))).toMatchObject({ restored: true });

    await expect.poll(() => strict.lossConfirmation?.waiting(), POLL).toHaveLength(1);
    await expect(begin(strict, "lost0")).rejects.toThrow(/lost the commits since .* run onceward accept-loss/);
    await strict.lossConfirmation?.accept(["main"]);
    expect((await begin(strict, "lost0")).kind).toBe("started");
    await Promise.all([store.close(), strict.close()]); // without the replica, they would wait in the pooler
  });

  const restores: Record<string, (db: PostgresServer, database: string) => Promise<() => Promise<PostgresServer>>> = {
    "a base backup": async (db) => {
      const backup = owned(await db.baseBackup());
      return () => backup.resume().then(() => backup);
    },
    "a dump": async (db, database) => {
      const dump = db.file("dump", await db.client("pg_dump", database));
      return async () => {
        await db.sql("DROP SCHEMA onceward CASCADE", database);
        await db.client("psql", "-f", dump, database);
        return db;
      };
    },
  };

  it.each(Object.entries(restores))("after %s is restored, although no sidecar survives", async (_what, backUp) => {
    const db = await server();
    const database = await db.newDatabase();
    const old = await storeAt(db.url(database));
    await effects(old, "kept", 10);
    const restore = await backUp(db, database);
    const lost = await effects(old, "lost", 10);
    await old.close();
    const url = (await restore()).url(database);
    const store = await storeAt(url, { strict: true });
    expect(store.status().reason).toMatch(/strict: it was re/);
    await expect.poll(() => store.lossConfirmation?.waiting(), POLL).toHaveLength(1);
    expect(lost.filter((time) => !isInGap(store, time))).toEqual([]);
    await store.lossConfirmation?.accept(["main"]);
    expect([await countKept(store, "kept", 10), await countKept(store, "lost", 10)]).toEqual([10, 0]);
  });
});

describe("strict mode", () => {
  it("serves a new store only after a confirmation, and none without fsync", async () => {
    const db = await server();
    const store = await storeAt(db.url(await db.newDatabase()), { strict: true });
    expect(store.status().reason).toMatch(/it is empty.*accept-loss/);
    await store.lossConfirmation?.accept(["main"]);
    await effect(store, "k");
    db.configure("fsync = off");
    await db.reload();
    const url = db.url(await db.newDatabase());
    expect((await storeAt(url)).status()).toMatchObject({ serving: true, warnings: [{ code: "NO_PERSISTENCE" }] });
    expect((await storeAt(url, { strict: true })).status().reason).toMatch(/set fsync = on/);
  });

  it("serves without fsync if Neon's storage layer confirms each commit", async () => {
    const db = await server({ settings: ["fsync = off"] });
    const url = db.url(await db.newDatabase());
    await effect(await storeAt(url), "k0");
    const storage = await replicaOf(db, true);
    expect((await storeAt(url, { strict: true })).status().reason).toMatch(/set fsync = on/);
    await storage.sql(
      `ALTER SYSTEM SET primary_conninfo = 'host=${db.folder} user=admin application_name=walproposer'`,
    );
    db.configure("synchronous_standby_names = walproposer");
    await Promise.all([storage.reload(), db.reload()]);
    const store = await storeAt(url, { strict: true });
    await effect(store, "k1");
    expect(store.status()).toMatchObject({ serving: true, warnings: [] });
  });
});

describe("a database that rejects writes", () => {
  it.each([
    [
      "has a full disk",
      /the disk is full: add disk space/,
      `
      CREATE FUNCTION full_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF NOT EXISTS (SELECT FROM onceward.records WHERE id = NEW.id) THEN RAISE disk_full; END IF; RETURN NEW; END $$;
      CREATE TRIGGER full_disk BEFORE INSERT ON onceward.records FOR EACH ROW EXECUTE FUNCTION full_disk()`,
    ],
    ["has a locked table", /a transaction that locks our rows/, "BEGIN; LOCK onceward.records IN SHARE MODE"],
  ])("still replays, and names the fix, if it %s", async (_what, fix, sql) => {
    const db = await server();
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database), { timeoutMs: 6000, periods: { sweepMs: 2 ** 30 } });
    await effect(store, "done");
    const admin = await db.connect(database);
    await admin.query(sql);
    const [replay, fresh] = await Promise.allSettled([begin(store, "done"), begin(store, "new")]);
    expect([replay, fresh]).toMatchObject([
      { value: { kind: "replay" } },
      { reason: { message: expect.stringMatching(fix) } },
    ]);
    expect(store.status().warnings).toMatchObject([{ code: "CALLS_REJECTED", message: expect.stringMatching(fix) }]);
    await expect
      .poll(() => store.status(), POLL)
      .toMatchObject({ serving: false, reason: expect.stringMatching(/rejects writes/) });
    expect((await begin(store, "done")).kind).toBe("replay");
    await admin.query("DROP FUNCTION IF EXISTS full_disk CASCADE; COMMIT");
    await serving(store);
    await effect(store, "new");
  });
});
