/** Which losses stop the store under default settings, and which do not. */
import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { canServe } from "../../../src/service/readiness.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { onceward } from "../../cli/process.ts";
import { backupFile, copy, countReplays, folder, readySidecar, runEffects, sidecarOn } from "../../copy/lab.ts";
import type { PostgresParts } from "../../support/postgres-harness.ts";
import type { PostgresServer } from "../../support/postgres-server.ts";
import { failOverLosing, group } from "./group.ts";
import {
  ACCEPTS_LAG,
  begin,
  countKept,
  countRunAgain,
  effects,
  isInGap,
  owned,
  POLL,
  releasedStoreAt,
  replicaOf,
  server,
  serving,
  stopped,
  storeAt,
} from "./lab.ts";

const KEYS = 20;
const DROP = "DROP SCHEMA onceward CASCADE";

async function newStore() {
  const db = await server();
  const database = await db.newDatabase();
  /** Returns the function that puts the dump back. */
  async function dump(...options: readonly string[]) {
    const file = db.file("dump", await db.client("pg_dump", ...options, database));
    return () => db.client("psql", "--single-transaction", "--command", DROP, "--file", file, database);
  }
  /** A sidecar that can be cut off from the database. Its heartbeats then find no loss. */
  async function distant(parts?: PostgresParts) {
    const name = join(folder(), "db");
    symlinkSync(db.folder, name);
    const url = db.url(database).replace(encodeURIComponent(db.folder), encodeURIComponent(name));
    const store = await storeAt(`${url}?application_name=distant`, parts);
    async function cutOff() {
      rmSync(name);
      await db.sql("SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE application_name = 'distant'");
      return (to: PostgresServer = db) => symlinkSync(to.folder, name);
    }
    return { store, cutOff };
  }
  return { db, database, url: db.url(database), dump, distant, sql: (text: string) => db.sql(text, database) };
}

/** Runs the effects on a sidecar that then shuts down. */
async function runAndClose(url: string, prefix: string): Promise<void> {
  const store = await storeAt(url);
  await effects(store, prefix, KEYS);
  await store.close();
}

/** The number of lost effects that run again before and after the store has stopped. */
async function runAgainUntilStopped(store: IdempotencyStore): Promise<number> {
  const early = await countRunAgain(store, "lost", KEYS);
  await stopped(store);
  return early + (await countRunAgain(store, "lost", KEYS));
}

const servingWithGap = (store: IdempotencyStore) =>
  expect.poll(() => store.status(), POLL).toMatchObject({ reason: "", gaps: [{}] });

describe("a running sidecar that has lost commits", () => {
  it.each([
    ["dropped", DROP],
    ["emptied", "TRUNCATE onceward.records, onceward.meta, onceward.writers, onceward.run"],
  ])("stops if the schema is %s, even with durability none, until the loss is accepted", async (_how, statement) => {
    const { url, sql } = await newStore();
    const store = await storeAt(url, ACCEPTS_LAG);
    const [time = 0] = await effects(store, "lost", KEYS);
    await sql(statement);
    expect([await runAgainUntilStopped(store), isInGap(store, time)]).toEqual([0, true]);
    expect(store.status().reason).toMatch(/^PostgreSQL: it has lost the commits .*--merge.*run onceward accept-loss$/);
    await store.lossConfirmation?.accept(["main"]);
    expect(await countRunAgain(store, "lost", KEYS)).toBe(KEYS);
  });

  it("stops at an older dump even with durability none, and so does a sidecar that starts later", async () => {
    const { url, dump } = await newStore();
    const store = await storeAt(url, ACCEPTS_LAG);
    const restore = await dump();
    await effects(store, "lost", KEYS);
    await restore();
    expect(await runAgainUntilStopped(store)).toBe(0);
    await store.close();
    expect(await runAgainUntilStopped(await storeAt(url, ACCEPTS_LAG))).toBe(0);
  });

  it.each(["connected", "disconnected"])("records the loss if it is closed right after it, while %s", async (how) => {
    const { url, sql, distant } = await newStore();
    const { store, cutOff } = await distant();
    await effects(store, "lost", KEYS);
    const reconnect = how === "connected" ? undefined : await cutOff();
    await expect.poll(() => store.status().serving, POLL).toBe(how === "connected");
    await sql(DROP);
    reconnect?.();
    await store.close();
    expect((await storeAt(url)).status().reason).toMatch(/it has lost the commits .*accept-loss$/);
  });

  it("never fails open, also not while the stopped database is down", async () => {
    const { db, url, sql } = await newStore();
    const store = await storeAt(url);
    await sql(DROP);
    await stopped(store);
    await expect(begin(store, "k")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", neverFailOpen: true });
    expect(canServe(store.status(), { fail_open: true })).toBe(false);
    await db.stop();
    await expect.poll(() => store.status().shards[0]?.state, POLL).toBe("unavailable");
    await expect(begin(store, "k")).rejects.toMatchObject({ neverFailOpen: true });
  });

  it("keeps fail_open in strict mode, and stops the other sidecars", async () => {
    const { url, sql } = await newStore();
    await runAndClose(url, "lost");
    const strict = await storeAt(url, { strict: true });
    await sql(DROP);
    await stopped(strict);
    await expect(begin(strict, "k")).rejects.toSatisfy(({ neverFailOpen }) => !neverFailOpen);
    expect(strict.status().reason).toMatch(/^PostgreSQL: strict: /);
    expect(canServe(strict.status(), { fail_open: true })).toBe(true);
    expect(await runAgainUntilStopped(await storeAt(url))).toBe(0);
  });

  it("serves and reports the loss with ONCEWARD_STRICT=false", async () => {
    const { url, sql } = await newStore();
    const store = await storeAt(url, { strict: false });
    const [time = 0] = await effects(store, "lost", KEYS);
    await sql(DROP);
    expect([await countRunAgain(store, "lost", KEYS), isInGap(store, time)]).toEqual([KEYS, true]);
  });

  it("stops a sidecar that has mistaken the dropped store for a new one", async () => {
    const { url, sql, distant } = await newStore();
    const first = await distant();
    await effects(first.store, "lost", KEYS);
    const reconnect = await first.cutOff();
    await sql(DROP);
    const second = await storeAt(url);
    expect(second.status().serving).toBe(true);
    reconnect();
    await stopped(first.store);
    expect(await runAgainUntilStopped(second)).toBe(0);
  });

  it("does not stop again for a loss that was accepted while it was cut off, but for the next one", async () => {
    const { url, sql, distant } = await newStore();
    const [first, late] = [await storeAt(url), await distant()];
    const reconnect = await late.cutOff();
    await sql(DROP);
    await stopped(first);
    await first.lossConfirmation?.accept(["main"]);
    await first.close();
    reconnect();
    await servingWithGap(late.store);
    await effects(late.store, "lost", KEYS);
    await sql(DROP);
    expect(await runAgainUntilStopped(late.store)).toBe(0);
  });

  it("stops a store that serves after a base backup, which looked like a crash", async () => {
    const { db, database, distant } = await newStore();
    const late = await distant();
    const backup = owned(await db.baseBackup());
    await effects(late.store, "lost", KEYS);
    const reconnect = await late.cutOff();
    await backup.resume();
    const other = await storeAt(backup.url(database));
    await servingWithGap(other);
    reconnect(backup);
    await stopped(late.store);
    expect(await runAgainUntilStopped(other)).toBe(0);
  });
});

describe("beside a sidecar of the latest release", () => {
  it("a sidecar does not stop alone after that one has recorded the loss and serves", async ({ skip }) => {
    const { url, sql, distant } = await newStore();
    const current = await distant();
    const released = (await releasedStoreAt(url)) ?? skip("the clone has no history");
    const reconnect = await current.cutOff();
    await sql(DROP);
    await servingWithGap(released);
    reconnect();
    await servingWithGap(current.store);
    expect(await effects(current.store, "k", KEYS)).toHaveLength(KEYS);
  });

  it("a stop survives that one's writes to meta, and that one can accept the loss", async ({ skip }) => {
    const { url, sql } = await newStore();
    const store = await storeAt(url);
    await effects(store, "lost", KEYS);
    await sql(DROP);
    await stopped(store);
    await ((await releasedStoreAt(url)) ?? skip("the clone has no history")).firstLeases?.("node");
    expect(await runAgainUntilStopped(await storeAt(url))).toBe(0);
    await (await releasedStoreAt(url, { strict: true }))?.lossConfirmation?.accept(["main"]);
    await serving(store);
  });
});

describe("if no sidecar survives", () => {
  it.each([
    ["an older dump", []],
    ["an older dump without the unlogged table", ["--no-unlogged-table-data"]],
  ])("%s stops the store, even with durability none", async (_what, options) => {
    const { url, dump } = await newStore();
    await runAndClose(url, "kept");
    const restore = await dump(...options);
    await runAndClose(url, "lost");
    await restore();
    const store = await storeAt(url, ACCEPTS_LAG);
    expect(await runAgainUntilStopped(store)).toBe(0);
    await store.lossConfirmation?.accept(["main"]);
    expect(await countKept(store, "kept", KEYS)).toBe(KEYS);
  });

  it("a dump that the latest release wrote stops the store", async ({ skip }) => {
    const { url, dump } = await newStore();
    const released = (await releasedStoreAt(url)) ?? skip("the clone has no history");
    const restore = await dump();
    await effects(released, "lost", KEYS);
    await released.close();
    await restore();
    expect(await runAgainUntilStopped(await storeAt(url))).toBe(0);
  });

  it("a point-in-time recovery stops the store, even with durability none", async () => {
    const { db, database, url } = await newStore();
    await runAndClose(url, "kept");
    const backup = owned(await db.baseBackup());
    await runAndClose(url, "lost");
    backup.file("data/recovery.signal", "");
    backup.configure("restore_command = 'false'");
    await backup.resume();
    await expect.poll(() => backup.sql("SELECT WHERE pg_is_in_recovery()"), POLL).toEqual([]);
    expect(await runAgainUntilStopped(await storeAt(backup.url(database), ACCEPTS_LAG))).toBe(0);
  });

  it("a crash needs no operator, although a strict sidecar waits for one", async () => {
    const { db, url } = await newStore();
    await runAndClose(url, "kept");
    await db.stop();
    await db.resume();
    await stopped(await storeAt(url, { strict: true }));
    const store = await storeAt(url);
    expect([store.status().serving, await countKept(store, "kept", KEYS)]).toEqual([true, KEYS]);
  });

  it("a crash needs no operator on a server that hides its identity", async () => {
    const { db, url, sql } = await newStore();
    await runAndClose(url, "kept");
    await sql("REVOKE EXECUTE ON FUNCTION pg_control_system, pg_current_wal_lsn FROM PUBLIC");
    await db.stop();
    await db.resume();
    const store = await storeAt(url);
    await servingWithGap(store);
    expect(await countKept(store, "kept", KEYS)).toBe(KEYS);
  });
});

describe("a failover to an asynchronous replica", () => {
  it("stops the store if it has lost writes", async (context) => {
    const { primary, replica, sidecar } = await group(context, false);
    const { store, pointAt } = await sidecar();
    await failOverLosing(primary, replica, () => effects(store, "lost", KEYS));
    pointAt(replica);
    expect(await runAgainUntilStopped(store)).toBe(0);
  });

  it("stops the store if the sidecar that could confirm its writes is gone", async (context) => {
    const { primary, replica, database } = await group(context, false);
    await failOverLosing(primary, replica, () => runAndClose(primary.url(database), "lost"));
    expect(await runAgainUntilStopped(await storeAt(replica.url(database)))).toBe(0);
  });

  it("serves and reports the lost writes with durability none", async (context) => {
    const { primary, replica, sidecar } = await group(context, false);
    const { store, pointAt } = await sidecar("this version", ACCEPTS_LAG);
    const lost = await failOverLosing(primary, replica, () => effects(store, "lost", KEYS));
    pointAt(replica);
    await servingWithGap(store);
    expect(await countRunAgain(store, "lost", KEYS)).toBe(KEYS);
    expect(lost.filter((time) => !isInGap(store, time))).toEqual([]);
  });

  it("needs no operator if it has lost nothing", async (context) => {
    const { primary, replica, sidecar } = await group(context, false);
    const sidecars = [await sidecar(), await sidecar()];
    for (const [n, { store }] of sidecars.entries()) await effects(store, `s${n}-`, KEYS);
    await primary.stop("SIGINT"); // sends its whole log
    await replica.promote();
    for (const { pointAt } of sidecars) pointAt(replica);
    for (const [n, { store }] of sidecars.entries()) {
      expect([await countKept(store, `s${n}-`, KEYS), store.status().gaps]).toEqual([KEYS, []]);
    }
  });
});

describe("a failover after which a sidecar is gone", () => {
  it("needs no operator if commits waited for the only replica, which was added later", async () => {
    const { db, database, url, sql } = await newStore();
    const gone = await storeAt(url, { periods: { inspectMs: 50 } });
    const replica = await replicaOf(db, true);
    await expect
      .poll(() => sql(`SELECT FROM onceward.meta WHERE state LIKE '%"waitsFor":"all"%'`), POLL)
      .not.toEqual([]);
    await effects(gone, "kept", KEYS);
    await db.stop();
    await replica.promote();
    const store = await storeAt(replica.url(database));
    await servingWithGap(store);
    expect(await countKept(store, "kept", KEYS)).toBe(KEYS);
  });

  it("stops the store if commits waited for another replica, and no sidecar survives", async (context) => {
    const { primary, database } = await group(context, true);
    const lagging = owned(await primary.baseBackup({ asReplica: true }));
    lagging.file("data/postgresql.auto.conf", `primary_conninfo = 'host=${primary.folder} user=admin'`);
    await lagging.resume();
    await expect.poll(() => primary.sql("SELECT FROM pg_stat_replication"), POLL).toHaveLength(2);
    await runAndClose(primary.url(database), "kept");
    await failOverLosing(primary, lagging, () => runAndClose(primary.url(database), "lost"));
    await lagging.sql("ALTER SYSTEM SET synchronous_standby_names = ''");
    await lagging.reload();
    expect(await runAgainUntilStopped(await storeAt(lagging.url(database)))).toBe(0);
  });
});

describe("the recovery of a stopped store runs no effect again", () => {
  const acceptLoss = async (address: string) => (await onceward(["accept-loss", "--yes", "--address", address])).stdout;

  it("by a merge, after which a sidecar that was never ready accepts the loss", async () => {
    const [{ url, sql }, file] = [await newStore(), backupFile()];
    const first = await readySidecar(url);
    await runEffects(first, KEYS);
    await copy(url, file);
    await sql(DROP);
    await expect.poll(first.readiness, POLL).toMatch(/^503.*accept-loss/s);
    await first.stop();
    const sidecar = await sidecarOn(url);
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503.*accept-loss/s);
    await copy(file, url, "--merge", "--check");
    expect(await copy(file, url, "--merge", "--pause")).toMatchObject({ ranAgainCount: 0 });
    expect(await acceptLoss(sidecar.address)).toBe("Confirmed main.\n");
    await sidecar.ready();
    expect(await countReplays(sidecar, KEYS)).toBe(KEYS);
  });

  it("by a restore into the emptied store", async () => {
    const [{ url, sql }, file] = [await newStore(), backupFile()];
    const sidecar = await readySidecar(url);
    await runEffects(sidecar, KEYS);
    await copy(url, file);
    await sql(DROP);
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503.*accept-loss/s);
    await copy(file, url);
    await sidecar.ready();
    expect(await countReplays(sidecar, KEYS)).toBe(KEYS);
  });

  it("by a merge into an older dump before any sidecar starts, which still needs the confirmation", async () => {
    const [{ url, dump }, file] = [await newStore(), backupFile()];
    const first = await readySidecar(url);
    const restore = await dump();
    await runEffects(first, KEYS);
    await copy(url, file);
    await first.stop();
    await restore();
    await copy(file, url, "--merge", "--pause");
    const sidecar = await sidecarOn(url);
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503.*restored from a backup/s);
    expect(await acceptLoss(sidecar.address)).toBe("Confirmed main.\n");
    expect(await countReplays(sidecar, KEYS)).toBe(KEYS);
  });
});
