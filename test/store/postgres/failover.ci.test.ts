/** Sidecars that reach the new primary at different times, as with a cached DNS name. */
import { describe, expect, it, type TestContext } from "vitest";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { prepareCalls, RETRIED_CALLS } from "../../support/retried-calls.ts";
import { failOverLosing, group } from "./group.ts";
import {
  ACCEPTS_LAG,
  begin,
  countKept,
  effect,
  effects,
  isInGap,
  POLL,
  replicaOf,
  server,
  serving,
  stopped,
  storeAt,
} from "./lab.ts";

const gapCount = (store: IdempotencyStore) => expect.poll(() => store.status().gaps.length, POLL);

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
    const [first, late, last] = [
      await sidecar("this version", ACCEPTS_LAG),
      await sidecar(version, ACCEPTS_LAG),
      await sidecar("this version", ACCEPTS_LAG),
    ];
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
    const late = await sidecar("this version", ACCEPTS_LAG);
    const lost = await failOverLosing(primary, replica, async () => {
      const { store } = await sidecar();
      return effect(store, "lost").finally(() => store.close());
    });
    await gapCount(await storeAt(replica.url(database), ACCEPTS_LAG)).toBe(1);
    late.pointAt(replica);
    expect([await countKept(late.store, "lost", 1), isInGap(late.store, lost)]).toEqual([0, true]);
  });
});

describe("a second failover while the first one waits for a sidecar that is gone", () => {
  /** Returns the third primary. `survivor` has seen the second one, and still points at it. */
  async function failOverTwice(context: TestContext, isSynchronousAgain: boolean) {
    const { primary, replica, database, sidecar } = await group(context, true);
    const [survivor, gone] = [await sidecar(), await sidecar()];
    await Promise.all([effects(survivor.store, "a", 10), effects(gone.store, "b", 10)]);
    await primary.stop();
    await replica.promote();
    const third = await replicaOf(replica, isSynchronousAgain);
    survivor.pointAt(replica);
    const hasRecovery = () => third.sql(`SELECT FROM onceward.meta WHERE state LIKE '%"recovery"%'`, database);
    await expect.poll(hasRecovery, POLL).toHaveLength(1);
    await replica.stop("SIGINT"); // sends its whole log
    await third.promote();
    return { survivor, third, url: third.url(database) };
  }

  it("needs no operator if commits waited for both replicas, and another sidecar finds its own", async (context) => {
    const { survivor, third } = await failOverTwice(context, true);
    survivor.pointAt(third);
    await gapCount(survivor.store).toBe(1);
    expect(survivor.store.lossConfirmation?.waiting()).toEqual([]);
    expect([await countKept(survivor.store, "a", 10), await countKept(survivor.store, "b", 10)]).toEqual([10, 10]);
  });

  it("stops the store if commits did not wait for the second replica", async (context) => {
    const { survivor, third } = await failOverTwice(context, false);
    survivor.pointAt(third);
    await stopped(survivor.store);
    await expect(begin(survivor.store, "new")).rejects.toThrow(/accept-loss/);
  });

  it("stops the store if no sidecar finds its own commits", async (context) => {
    const store = await storeAt((await failOverTwice(context, true)).url);
    await stopped(store);
    await expect(begin(store, "new")).rejects.toThrow(/accept-loss/);
  });
});

it("a window covers a sidecar that starts on the old primary, and commits later than the others", async (context) => {
  const { primary, replica, database, sidecar } = await group(context, false);
  await (await sidecar()).store.close();
  await failOverLosing(primary, replica, async () => {});
  await primary.resume();
  const other = await storeAt(replica.url(database), ACCEPTS_LAG);
  await gapCount(other).toBe(1);
  const timeoutMs = 3000;
  const { store, pointAt } = await sidecar("this version", { ...ACCEPTS_LAG, timeoutMs });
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
