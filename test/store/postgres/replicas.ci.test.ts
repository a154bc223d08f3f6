/** Which replicas need ONCEWARD_DURABILITY. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { canServe } from "../../../src/service/readiness.ts";
import { embedded, folder, readySidecar, runCopy } from "../../copy/lab.ts";
import { ADMIN, type PostgresServer, programFolder, ROLE } from "../../support/postgres-server.ts";
import { toolEnvironment } from "../../support/tools.ts";
import {
  ACCEPTS_LAG,
  begin,
  countKept,
  effect,
  POLL,
  releasedStoreAt,
  replicaOf,
  server,
  serving,
  stopped,
  storeAt,
} from "./lab.ts";

const REJECTED = /^PostgreSQL: commits do not wait for the replica "standby".*ONCEWARD_DURABILITY=none/;
const GRANT = `GRANT pg_read_all_stats TO ${ROLE}`;

const reasonOfNewStore = async (db: PostgresServer) => (await storeAt(db.url(await db.newDatabase()))).status().reason;

/** Runs one of PostgreSQL's programs until the test ends, and waits until the server sends it data. */
async function stream(db: PostgresServer, program: string, ...args: readonly string[]): Promise<void> {
  const senders = async () => (await db.sql("SELECT FROM pg_stat_replication WHERE state <> 'startup'")).length;
  const before = await senders();
  const login = ["-h", db.folder, "-p", String(db.port), "-U", ADMIN];
  const child = spawn(join(programFolder(), program), [...login, ...args], { env: toolEnvironment(), stdio: "ignore" });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  await expect.poll(senders, POLL).toBeGreaterThan(before);
}

describe.each([
  ["an ordinary role", "SELECT"],
  ["a role that sees all statistics", GRANT],
])("for %s", (_role, grant) => {
  it("an asynchronous replica is rejected until commits wait for it", async () => {
    const db = await server();
    const url = db.url(await db.newDatabase());
    await db.sql(grant);
    await replicaOf(db);
    const store = await storeAt(url);
    expect(store.status().reason).toMatch(REJECTED);
    await expect(begin(store, "k0")).rejects.toMatchObject({ neverFailOpen: true });
    expect([canServe(store.status(), { fail_open: true }), store.lossConfirmation?.waiting()]).toEqual([false, []]);
    db.configure(`synchronous_standby_names = 'ANY 1 (other,"StandBy")'`);
    await db.reload();
    await serving(store);
    await effect(store, "k0");
  });

  it("a logical subscriber, a base backup and a log archiver are no replicas", async () => {
    const db = await server({ settings: ["wal_level = logical"] });
    await db.sql(grant);
    await db.sql("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')");
    await stream(db, "pg_recvlogical", "--dbname=postgres", "--slot=changes", "--start", "--file=-");
    await stream(db, "pg_receivewal", `--directory=${folder()}`);
    await stream(
      db,
      "pg_basebackup",
      `--pgdata=${folder()}`,
      "--max-rate=32",
      "--checkpoint=fast",
      "--wal-method=none",
    );
    expect(await reasonOfNewStore(db)).toBe("");
  });
});

it("a log archiver with another name needs the grant that the message names", async () => {
  const db = await server();
  await stream(db, "pg_receivewal", `--directory=${folder()}`, "--dbname=application_name=archiver");
  const store = await storeAt(db.url(await db.newDatabase()));
  expect(store.status().reason).toMatch(/"archiver".*grant pg_read_all_stats/);
  await db.sql(GRANT);
  await serving(store);
});

it("a synchronous log archiver does not excuse an asynchronous replica", async () => {
  const db = await server();
  await replicaOf(db);
  await stream(db, "pg_receivewal", `--directory=${folder()}`, "--synchronous");
  db.configure("synchronous_standby_names = pg_receivewal");
  await db.reload();
  expect(await reasonOfNewStore(db)).toMatch(REJECTED);
});

it("durability none and ONCEWARD_STRICT=false accept an asynchronous replica, but only for their sidecar", async () => {
  const db = await server();
  const url = db.url(await db.newDatabase());
  await replicaOf(db);
  await effect(await storeAt(url, ACCEPTS_LAG), "k0");
  expect(await countKept(await storeAt(url, { strict: false }), "k", 1)).toBe(1);
  for (const strict of [undefined, true]) expect((await storeAt(url, { strict })).status().reason).toMatch(REJECTED);
});

it("a sidecar that starts after a replica was added serves, also after an accepted loss", async () => {
  const db = await server();
  const database = await db.newDatabase();
  const first = await storeAt(db.url(database));
  await effect(first, "k0");
  await first.close();
  await replicaOf(db);
  const second = await storeAt(db.url(database));
  expect(await countKept(second, "k", 1)).toBe(1);
  await db.sql("DROP SCHEMA onceward CASCADE", database);
  await stopped(second);
  await second.lossConfirmation?.accept(["main"]);
  expect((await storeAt(db.url(database))).status().reason).toBe("");
});

it("a store of the latest release is checked at the upgrade, while that release keeps serving", async ({ skip }) => {
  const db = await server();
  const url = db.url(await db.newDatabase());
  const released = (await releasedStoreAt(url)) ?? skip("the clone has no history");
  await replicaOf(db);
  expect((await storeAt(url)).status().reason).toMatch(REJECTED);
  await effect(released, "k0");
  expect(await countKept(await storeAt(url, ACCEPTS_LAG), "k", 1)).toBe(1);
});

it("a copy warns about the replica of its target", async () => {
  const [db, source] = [await server(), embedded()];
  await (await readySidecar(source)).stop();
  await replicaOf(db);
  const { stdout, stderr } = await runCopy([source, db.url(await db.newDatabase()), "--check"]);
  expect(stdout + stderr).toMatch(/sidecars without ONCEWARD_DURABILITY will reject .* "standby"/);
});
