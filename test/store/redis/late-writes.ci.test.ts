/** Writes that the old master acknowledges after its replica was promoted. Each store stands for one sidecar. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import type { RedisStoreOptions } from "../../../src/store/redis/open.ts";
import { HEADER_KEY, LOSSES_KEY, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { RECENT_WRITES_MAX } from "../../../src/store/redis/shards/write-history.ts";
import { HOUR } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { failoverProxy } from "../../support/failover-proxy.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { untilReady } from "../../support/ready.ts";
import { ACCEPTS_LAG, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { prepareCalls, RETRIED_CALLS } from "../../support/retried-calls.ts";
import { finishedIn, recordIn } from "./cluster/lab.ts";

const lab = redisLab();

/** The replica gets all writes so far, and no later ones. */
async function promote(master: RedisServer, replica: RedisServer): Promise<void> {
  const mark = randomUUID();
  const client = lab.client(replica);
  await lab.client(master).set("replicated", mark);
  await expect.poll(() => client.get("replicated"), SOON).toBe(mark);
  await client.replicaof("NO", "ONE");
}

async function group(scheme = "redis", replicaCount = 1) {
  const { master, replicas } = await lab.replicated(replicaCount, { aof: "always" });
  const [replica, spare] = replicas as [RedisServer, RedisServer];
  /** Each sidecar has a proxy of its own, so that it can stay on the old master. */
  async function sidecar(parts?: Partial<RedisStoreOptions>) {
    const proxy = await failoverProxy(master);
    return { proxy, store: await lab.open([{ name: "main", url: proxy.url(scheme) }], { ...ACCEPTS_LAG, ...parts }) };
  }
  await (await sidecar()).store.close(); // a strict sidecar would wait for the confirmation of a new store
  return { master, replica, spare, sidecar };
}

/** Starts an attempt in lane 0, and returns its time. No other write has the same millisecond. */
async function write(store: IdempotencyStore): Promise<number> {
  await sleep(2);
  const { record } = await recordIn(store, 0).start();
  await sleep(2);
  return record.createdAt;
}

/** Any call checks the sidecar's last write. */
const check = (store: IdempotencyStore) => recordIn(store, 0).get();

function unreported(store: IdempotencyStore, times: readonly number[]): number[] {
  return times.filter((time) => !store.status().gaps.some(({ from, to }) => from <= time && time <= to));
}

async function acceptLoss(store: IdempotencyStore): Promise<void> {
  await expect(check(store)).rejects.toThrow("has lost the writes acknowledged since");
  await store.lossConfirmation?.accept(store.lossConfirmation.waiting().map(({ name }) => name));
  await untilReady(store);
}

describe("a gap window covers a lost write that only a retry has acknowledged", () => {
  it.each(RETRIED_CALLS)("$name, retried through another sidecar", async ({ send, retried }) => {
    const { master, replica, sidecar } = await group();
    const [first, second] = [await sidecar(), await sidecar()];
    const token = await prepareCalls(second.store);
    await promote(master, replica);
    const sentAt = Date.now();
    await send(first.store, token);
    expect(await send(second.store, token)).toBe(retried);
    second.proxy.switchTo(replica);
    await check(second.store);
    expect(unreported(second.store, [sentAt])).toEqual([]);
  });

  it.each([
    { scheme: "redis", isFull: false },
    { scheme: "redis", isFull: true },
    { scheme: "redis-cluster", isFull: false },
  ])("Begin, after a timeout, with a $scheme URL (Redis is full: $isFull)", async ({ scheme, isFull }) => {
    const { master, replica, sidecar } = await group(scheme);
    const { store, proxy } = await sidecar({ commandTimeout: durationMs(2000) });
    await eventually(() => write(store));
    await promote(master, replica);
    const subject = recordIn(store, 0);
    const start = () => subject.start({ attemptId: "mine", leaseMs: HOUR });
    master.hold();
    await expect(start()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    master.letGo();
    await eventually(async () => (await subject.state()) === "in_progress");
    if (isFull) await lab.client(master).config("SET", "maxmemory", "1");
    const { record } = await eventually(start);
    proxy.switchTo(replica);
    expect(await eventually(subject.state)).toBe("absent");
    expect(unreported(store, [record.createdAt])).toEqual([]);
  });
});

it("replays, reads and rejected events on the old master open no gap window", async () => {
  const { master, replica, sidecar } = await group();
  const { store, proxy } = await sidecar();
  const subject = await finishedIn(store, 0);
  await promote(master, replica);
  expect([(await subject.begin()).kind, await subject.state()]).toEqual(["replay", "succeeded"]);
  const queue = new TestQueue(await store.inbox.open());
  expect(await queue.replay("unknown")).toBe("missing");
  expect(await queue.add("rejected", { limits: { backlogEntries: 0 } })).toBe("backlog_entries");
  proxy.switchTo(replica);
  await check(store);
  expect(store.status().gaps).toEqual([]);
});

describe.each(["redis", "redis-cluster"])("a sidecar that stays on the old master, with a %s URL,", (scheme) => {
  /** The first sidecar has recorded a loss on the new master, which covers the late one's writes so far. */
  async function withRecordedLoss(strict: boolean | undefined) {
    const { master, replica, sidecar } = await group(scheme);
    const [first, late] = [await sidecar({ strict }), await sidecar({ strict })];
    const kept = await finishedIn(late.store, 0);
    await write(first.store);
    await promote(master, replica);
    await write(first.store);
    await write(late.store);
    first.proxy.switchTo(replica);
    await (strict ? acceptLoss : check)(first.store);
    return { ...late, replica, kept, gaps: first.store.status().gaps };
  }

  it.each([undefined, true])("extends the gap window to its last write (strict: %s)", async (strict) => {
    const { store, proxy, replica, gaps } = await withRecordedLoss(strict);
    const lost = [await write(store), await write(store)];
    proxy.switchTo(replica);
    await (strict ? acceptLoss : check)(store);
    expect(unreported(store, lost)).toEqual([]);
    expect(store.status().gaps).toMatchObject([{ from: gaps[0]?.from }]);
  });

  it("replays from a full new master, and reports its writes", async () => {
    const { store, proxy, replica, kept } = await withRecordedLoss(false);
    const subject = recordIn(store, 0);
    const { token } = (await subject.start()).record;
    await sleep(2);
    const lost = (await subject.finish(token)).now;
    await lab.client(replica).config("SET", "maxmemory", "1");
    proxy.switchTo(replica);
    expect(await kept.begin()).toMatchObject({ kind: "replay" });
    expect(unreported(store, [lost])).toEqual([]);
  });

  it.each([0, 1])("extends a window that starts after its first lost write, and has %i more", async (inside) => {
    const { master, replica, sidecar } = await group(scheme);
    const [first, second, late] = [await sidecar(), await sidecar(), await sidecar()];
    await write(late.store);
    await promote(master, replica);
    const lost = await write(late.store);
    first.proxy.switchTo(replica);
    await write(first.store);
    await write(second.store);
    if (inside > 0) await write(late.store);
    for (const { proxy, store } of [second, late]) {
      proxy.switchTo(replica);
      await check(store);
    }
    expect(late.store.status().gaps).toMatchObject([{ from: lost }]);
  });

  it.each([undefined, true])("serves and keeps the window if that covers its writes (strict: %s)", async (strict) => {
    const { store, proxy, replica, gaps } = await withRecordedLoss(strict);
    proxy.switchTo(replica);
    await write(store);
    expect(store.status().gaps).toEqual(gaps);
  });

  it.each([true, false])("reports its writes from before another's on the new one (drops: %s)", async (drops) => {
    const { master, replica, sidecar } = await group(scheme);
    const [first, late] = [await sidecar(), await sidecar()];
    await promote(master, replica);
    const lost = [await write(late.store)];
    first.proxy.switchTo(replica);
    await write(first.store);
    lost.push(await write(late.store));
    late.proxy.switchTo(replica);
    if (drops) late.proxy.disconnect();
    await eventually(() => check(late.store));
    expect(unreported(late.store, lost)).toEqual([]);
    expect(late.store.status().gaps).toMatchObject([{ from: lost[0] }]);
  });
});

it.each([
  { count: RECENT_WRITES_MAX - 1, start: "other" },
  { count: RECENT_WRITES_MAX, start: "own" },
] as const)("a window over $count writes starts at the $start sidecar's last write", async ({ count, start }) => {
  const { master, replica, sidecar } = await group();
  const [{ store, proxy }, other] = [await sidecar(), await sidecar()];
  await write(store);
  const kept = { own: await write(store), other: await write(other.store) };
  await promote(master, replica);
  for (let n = 0; n < count; n++) await recordIn(store, 0).start();
  proxy.switchTo(replica);
  await check(store);
  expect(store.status().gaps).toMatchObject([{ from: kept[start] }]);
});

it("strict sidecars need one confirmation for a failover, although tokens are ahead of the clock", async () => {
  const { master, replica, sidecar } = await group();
  const [first, second] = [await sidecar({ strict: true }), await sidecar({ strict: true })];
  const ahead = Buffer.alloc(8);
  ahead.writeBigUInt64BE(BigInt(Date.now() + HOUR) * 1000n);
  await lab.client(master).setrange(HEADER_KEY, 16, ahead);
  await promote(master, replica);
  for (const { store, proxy } of [first, second]) {
    await write(store);
    proxy.switchTo(replica);
  }
  await acceptLoss(first.store);
  expect(await recordIn(second.store, 0).begin()).toMatchObject({ kind: "started" });
});

describe("a second failover is reported", () => {
  /** A store that has had a loss before, with two replicas. */
  async function afterEarlierLoss() {
    const redis = await group("redis", 2);
    const { store, proxy } = await redis.sidecar();
    const client = lab.client(redis.master);
    const loseWrite = async () => {
      await write(store);
      const before = (await client.getBuffer(TOKENS_KEY)) as Buffer;
      await write(store);
      await client.set(TOKENS_KEY, before);
      await check(store);
    };
    await loseWrite();
    return { ...redis, store, proxy, loseWrite };
  }

  it("if it loses the record of the first one", async () => {
    const { master, replica, spare, store, proxy } = await afterEarlierLoss();
    await write(store);
    await promote(master, replica);
    await promote(master, spare);
    const lost = await write(store);
    proxy.switchTo(replica);
    await check(store);
    proxy.switchTo(spare);
    proxy.disconnect();
    await eventually(() => check(store));
    expect(unreported(store, [lost])).toEqual([]);
  });

  it("if the shard's list of losses has only the time before its data", async () => {
    const { master, sidecar, loseWrite } = await afterEarlierLoss();
    const { store, proxy } = await sidecar();
    await loseWrite();
    await lab.client(master).set(LOSSES_KEY, JSON.stringify([{ from: 0, to: Date.now() * 1000, what: "" }]));
    proxy.disconnect();
    await eventually(() => check(store));
    expect(store.status().gaps).toMatchObject([{ from: 0 }]);
  });

  it("if it loses a write that a sidecar made before it learned of the first one", async () => {
    const { master, replica, sidecar, loseWrite, store: finder } = await afterEarlierLoss();
    const { store, proxy } = await sidecar();
    await loseWrite();
    await promote(master, replica);
    const lost = await write(store);
    proxy.disconnect();
    await eventually(() => check(store));
    expect(store.status().gaps).toEqual(finder.status().gaps);
    proxy.switchTo(replica);
    await check(store);
    expect(unreported(store, [lost])).toEqual([]);
  });
});
