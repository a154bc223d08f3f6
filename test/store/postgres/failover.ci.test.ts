/** Sidecars that reach the new primary at different times, as with a cached DNS name. */
import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { folder } from "../../copy/lab.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import type { PostgresParts } from "../../support/postgres-harness.ts";
import type { PostgresServer } from "../../support/postgres-server.ts";
import { prepareCalls, RETRIED_CALLS } from "../../support/retried-calls.ts";
import {
  begin,
  countKept,
  effect,
  effects,
  isInGap,
  POLL,
  releasedStoreAt,
  replicaOf,
  server,
  serving,
  storeAt,
} from "./lab.ts";

const VERSIONS = { "this version": storeAt, "the latest release": releasedStoreAt };
type Version = keyof typeof VERSIONS;

async function group({ skip }: Pick<TestContext, "skip">, isSynchronous: boolean) {
  const primary = await server();
  const database = await primary.newDatabase();
  const replica = await replicaOf(primary, isSynchronous);
  /** A sidecar with a name of its own for the primary. */
  async function sidecar(version: Version = "this version", parts: PostgresParts = {}) {
    const name = join(folder(), "db");
    const pointAt = (target: PostgresServer) => {
      rmSync(name, { force: true });
      symlinkSync(target.folder, name);
    };
    pointAt(primary);
    const url = primary.url(database).replace(encodeURIComponent(primary.folder), encodeURIComponent(name));
    const store =
      (await VERSIONS[version](url, { periods: { inspectMs: 200 }, ...parts })) ?? skip("the clone has no history");
    return { store, pointAt };
  }
  const inMeta = async (field: string) =>
    (await replica.sql(`SELECT state::jsonb -> '${field}' AS value FROM onceward.meta`, database))[0]?.value;
  return { primary, replica, database, sidecar, inMeta };
}

const gapCount = (store: IdempotencyStore) => expect.poll(() => store.status().gaps.length, POLL);

/** Starts the replica as the primary, with the commits up to now and without those of `lose`. */
async function failOverLosing<Lost>(primary: PostgresServer, replica: PostgresServer, lose: () => Promise<Lost>) {
  const [{ lsn } = {}] = await primary.sql("SELECT pg_current_wal_lsn() AS lsn");
  await expect.poll(() => replica.sql(`SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`), POLL).toHaveLength(1);
  await replica.stop();
  const lost = await lose();
  await primary.stop();
  await replica.resume();
  await replica.promote();
  return lost;
}

describe.for(["this version", "the latest release"] as const)("a late sidecar of %s", (version) => {
  it("ends the window of a lossless failover as the last to confirm, and strict sidecars resume", async (context) => {
    const { primary, replica, sidecar } = await group(context, true);
    const [late, last] = [await sidecar(), await sidecar(version)];
    const first = await sidecar("this version", { strict: true });
    await Promise.all([effects(first.store, "a", 10), effects(last.store, "b", 10)]);
    await primary.stop();
    await replica.promote();
    first.pointAt(replica);
    await expect.poll(() => first.store.status().reason, POLL).toMatch(/strict: .*withdrawn if all reconnect/);
    late.pointAt(replica);
    await serving(late.store);
    await gapCount(late.store).toBe(1);
    await expect(begin(first.store, "a0")).rejects.toThrow(/strict/);
    last.pointAt(replica);
    for (const { store } of [first, late, last]) {
      await gapCount(store).toBe(0);
      await serving(store);
      expect([await countKept(store, "a", 10), await countKept(store, "b", 10)]).toEqual([10, 10]);
      expect(store.status().warnings.map(({ code }) => code)).not.toContain("DATA_LOST");
    }
  });

  it("keeps the window if its commits are missing, also after all others have confirmed theirs", async (context) => {
    const { primary, replica, sidecar, inMeta } = await group(context, false);
    const [first, late, last] = [await sidecar(), await sidecar(version), await sidecar()];
    // Postpones their heartbeats, which would be lost too and show the loss immediately.
    await Promise.all([effect(first.store, "a"), effect(last.store, "b")]);
    const lost = await failOverLosing(primary, replica, () => effects(late.store, "lost", 5));
    first.pointAt(replica);
    await gapCount(first.store).toBe(1);
    for (const { store, pointAt } of [late, last]) {
      pointAt(replica);
      expect(await countKept(store, "lost", 5)).toBe(0);
    }
    await expect.poll(() => inMeta("unconfirmed"), POLL).toBeNull();
    for (const { store } of [first, late, last]) {
      await countKept(store, "lost", 5);
      expect(lost.filter((time) => !isInGap(store, time))).toEqual([]);
    }
  });
});

describe("a window for a late sidecar stays", () => {
  it("if no sidecar confirmed in time, because one that has stopped may have lost commits", async (context) => {
    const { primary, replica, database, sidecar } = await group(context, false);
    const late = await sidecar();
    const lost = await failOverLosing(primary, replica, async () => {
      const { store } = await sidecar();
      return effect(store, "lost").finally(() => store.close());
    });
    await gapCount(await storeAt(replica.url(database))).toBe(1);
    late.pointAt(replica);
    expect([await countKept(late.store, "lost", 1), isInGap(late.store, lost)]).toEqual([0, true]);
  });
});

it("a window covers a sidecar that starts on the old primary, and commits later than the others", async (context) => {
  const { primary, replica, database, sidecar } = await group(context, false);
  await (await sidecar()).store.close();
  await failOverLosing(primary, replica, async () => {});
  await primary.resume();
  const other = await storeAt(replica.url(database));
  await gapCount(other).toBe(1);
  const timeoutMs = 3000;
  const { store, pointAt } = await sidecar("this version", { timeoutMs });
  const first = await effect(store, "lost0");
  // A window starts one timeout early, which would cover the first effect by chance.
  await expect.poll(() => Date.now() - first, POLL).toBeGreaterThan(timeoutMs + 100);
  await other.close();
  const last = await effect(store, "lost1");
  await primary.stop();
  pointAt(replica);
  expect([await countKept(store, "lost", 2), isInGap(store, first), isInGap(store, last)]).toEqual([0, true, true]);
});

it.each(RETRIED_CALLS)("a retried $name commits, so that its sidecar would find a loss", async ({ send, retried }) => {
  const primary = await server();
  const database = await primary.newDatabase();
  const store = await storeAt(primary.url(database));
  const commits = async () => Number((await primary.sql("SELECT seq FROM onceward.writers", database))[0]?.seq);
  const token = await prepareCalls(store);
  await send(store, token);
  const before = await commits();
  expect(await send(store, token)).toBe(retried);
  expect(await commits()).toBeGreaterThan(before);
});

it("a switchover moves every connection off an old primary that stays up and read-only", async (context) => {
  const { primary, replica, database, sidecar } = await group(context, true);
  const sidecars = [await sidecar(), await sidecar()];
  const queues = await Promise.all(sidecars.map(async ({ store }) => new TestQueue(await store.inbox.open())));
  for (const queue of queues) await queue.add("before");
  primary.configure("default_transaction_read_only = on");
  await primary.reload();
  for (const { store } of sidecars) await expect.poll(() => store.status().reason, POLL).toMatch(/read-only/);
  await replica.promote();
  for (const { store, pointAt } of sidecars) {
    pointAt(replica);
    await serving(store);
  }
  for (const [n, { store }] of sidecars.entries()) await effects(store, `s${n}-`, 9);
  for (const queue of queues)
    expect([await queue.add("after"), await queue.drain()]).toEqual(["accepted", ["before", "after"]]);
  await expect.poll(() => primary.sql(`SELECT FROM pg_stat_activity WHERE datname = '${database}'`), POLL).toEqual([]);
});
