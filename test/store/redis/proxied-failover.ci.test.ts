import { randomUUID } from "node:crypto";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { begin } from "../../../src/service/idempotency/begin.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import type { RedisStoreOptions } from "../../../src/store/redis/open.ts";
import { HEADER_KEY, RUN_KEY, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { backupFile, copy } from "../../copy/lab.ts";
import { failoverProxy } from "../../support/failover-proxy.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { untilReady } from "../../support/ready.ts";
import { ACCEPTS_LAG, acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, type RedisServer } from "../../support/redis-server.ts";
import { beginCall, caller, serviceOver } from "../../support/service.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";
import { finishedIn } from "./cluster/lab.ts";

// Each store stands for one sidecar. It reaches Redis through a proxy that keeps the connection open when a replica is
// promoted, so nothing but the data shows the failover. All records are in lane 0, which matters for a cluster URL.

const lab = redisLab();
const LOST = "has lost the writes acknowledged since";
/** The interval of the timer that starts a sidecar's periodic inspection of Redis, ms. */
const TICK_MS = 5000;
/** A clock that causes the warning CLOCK_SKEW, after which a strict sidecar probes at each inspection. */
const SKEWED = { ...systemClock, now: () => epochMs(Date.now() + 600_000) };

let skippedMs = 0;
beforeEach(() => {
  const now = performance.now.bind(performance);
  performance.now = () => now() + skippedMs;
  vi.spyOn(globalThis, "setInterval");
});
afterEach(() => {
  Reflect.deleteProperty(performance, "now");
  vi.restoreAllMocks();
});

/** Lets a minute pass, so that every store inspects its server. Resolves when the server has no more to do. */
async function passMinute(server: RedisServer): Promise<void> {
  skippedMs += 60_000;
  for (const [tick, ms] of vi.mocked(setInterval).mock.calls) {
    for (let elapsed = 0; ms === TICK_MS && elapsed < 60_000; elapsed += TICK_MS) tick();
  }
  await quiet(server);
}

/** Waits until the server gets no commands but those that ask for their number. */
async function quiet(server: RedisServer): Promise<void> {
  const client = lab.client(server);
  let before = Number.NaN;
  const othersCommands = async () => {
    const count = Number(/total_commands_processed:(\d+)/.exec(await client.info("stats"))?.[1]);
    const others = count - before - 1;
    before = count;
    return others;
  };
  await expect.poll(othersCommands, { ...SOON, interval: 50 }).toBe(0);
}

const finished = (store: IdempotencyStore) => finishedIn(store, 0);

async function accept(store: IdempotencyStore): Promise<void> {
  await acceptLoss(store);
  await untilReady(store);
}

async function managedRedis(scheme: string) {
  const { master, replicas } = await lab.replicated(1, { aof: "always" });
  const replica = replicas[0] as RedisServer;
  const proxy = await failoverProxy(master);
  const shards = [{ name: "main", url: proxy.url(scheme) }];
  await (await lab.open(shards, ACCEPTS_LAG)).close(); // a strict sidecar would not serve a new store
  return {
    proxy,
    master,
    replica,
    open: (parts?: Partial<RedisStoreOptions>) => lab.open(shards, { ...ACCEPTS_LAG, ...parts }),
    /** The replica gets all writes so far, and no later ones. */
    async stopReplication() {
      const client = lab.client(master);
      await client.set("replicated", "");
      expect(await client.wait(1, SOON.timeout)).toBe(1);
      await lab.client(replica).replicaof("NO", "ONE");
    },
    async failOver() {
      await quiet(master);
      // A failover takes longer than the second for which a cluster's lanes share what they have read of their server.
      skippedMs += 1000;
      proxy.switchTo(replica);
    },
  };
}

/** Sends a Begin through the service, in a namespace that fails open. */
function retryFailingOpen(store: IdempotencyStore, { at }: Subject) {
  const deps = serviceOver(store, { namespaces: { [at.namespace]: { fail_open: true, lapse_policy: "take_over" } } });
  return begin(deps, beginCall({ address: at }), caller()).then(
    ({ outcome, attempt }) => (attempt?.unguarded ? "failed open" : outcome),
    (error) => error.code,
  );
}

/** Retries in 60 turns of the event loop: some calls are rejected by the script, and others arrive during the probe. */
async function retryOften(store: IdempotencyStore, subject: Subject): Promise<Set<string>> {
  const outcomes = [];
  for (let n = 0; n < 60; n++) {
    outcomes.push(retryFailingOpen(store, subject));
    await new Promise(setImmediate);
  }
  return new Set(await Promise.all(outcomes));
}

async function withLostResult(scheme: string, parts?: Partial<RedisStoreOptions>) {
  const redis = await managedRedis(scheme);
  const store = await redis.open(parts);
  const kept = await finished(store);
  await redis.stopReplication();
  const lostFrom = Date.now();
  const lost = await finished(store);
  await redis.failOver();
  return { ...redis, store, kept, lost, lostFrom };
}

describe.each(["redis", "redis-cluster"])("a failover behind a proxy, with a %s URL,", (scheme) => {
  it("that loses a result opens one gap window before the next call runs, and no call fails open", async () => {
    const { store, kept, lost, lostFrom, proxy, replica } = await withLostResult(scheme);
    const connections = proxy.connections();
    expect(await retryOften(store, kept)).toEqual(new Set(["REPLAY"]));
    const { gaps } = store.status();
    expect(gaps).toHaveLength(1);
    expect(gaps[0]?.from).toBeLessThanOrEqual(lostFrom);
    expect(gaps[0]?.from).toBeGreaterThan(lostFrom - 60_000);
    expect(store.status().warnings).toContainEqual(expect.objectContaining({ code: "DATA_LOST" }));
    expect(await lost.begin()).toMatchObject({ kind: "started" });
    await passMinute(replica);
    expect(store.status().gaps).toEqual(gaps);
    expect(proxy.connections()).toBe(connections);
  });

  it("that loses a result stops strict sidecars, which report nothing more once the loss is accepted", async () => {
    const redis = await managedRedis(scheme);
    const [store, other] = [await redis.open({ strict: true }), await redis.open({ strict: true, clock: SKEWED })];
    const gone = await failoverProxy(redis.master);
    // This one never reaches the new master.
    await finished(await lab.open([{ name: "main", url: gone.url(scheme) }], ACCEPTS_LAG));
    const kept = await finished(other);
    await redis.stopReplication();
    const lost = await finished(store);
    await redis.failOver();
    const outcomes = await Promise.all([kept, lost].map((subject) => retryFailingOpen(store, subject)));
    expect(outcomes).toEqual(["STORE_UNAVAILABLE", "STORE_UNAVAILABLE"]);
    await expect(lost.begin()).rejects.toMatchObject({ message: expect.stringContaining(LOST) });
    await expect(subjectOf(live(other), lost.at).begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });

    await accept(store);
    for (let minute = 0; minute < 3; minute++) await passMinute(redis.replica);
    for (const one of [store, other]) {
      await untilReady(one);
      await finished(one);
      expect(one.status().gaps).toHaveLength(1);
    }
  });

  it.each([undefined, true])("that loses an event is found by the inbox's next call (strict: %s)", async (strict) => {
    const redis = await managedRedis(scheme);
    const store = await redis.open({ strict });
    const queue = new TestQueue(await store.inbox.open());
    await queue.add("kept");
    await redis.stopReplication();
    await queue.add("lost");
    await redis.failOver();
    if (strict) {
      await expect(queue.add("next")).rejects.toMatchObject({ message: expect.stringContaining(LOST) });
      await accept(store);
    }
    expect(await Promise.all([queue.add("next"), queue.add("kept")])).toEqual(["accepted", "duplicate"]);
    expect(store.status().gaps).toHaveLength(1);
    expect(String(await queue.body("next"))).toBe("next");
    expect(await queue.drain()).toEqual(["kept", "next"]);
  });

  it("that loses a result of an idle sidecar is found within a minute", async () => {
    const { store, replica } = await withLostResult(scheme);
    await passMinute(replica);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
  });

  it.each([undefined, true])(
    "that loses a result is found when the sidecar shuts down (strict: %s)",
    async (strict) => {
      const { store, open, lost } = await withLostResult(scheme, { strict });
      await store.close();
      const next = await open({ strict });
      if (strict) await expect.poll(() => next.lossConfirmation?.waiting().length, SOON).toBe(1);
      else expect(next.status().gaps).toHaveLength(1);
      if (strict) await expect(subjectOf(live(next), lost.at).begin()).rejects.toThrow(LOST);
    },
  );

  it("that loses nothing stops no strict sidecar: busy, idle, with a warning, or started later", async () => {
    const redis = await managedRedis(scheme);
    const [busy, idle] = [await redis.open({ strict: true }), await redis.open({ strict: true })];
    const warned = await redis.open({ strict: true, clock: SKEWED });
    const stores = [busy, idle, warned];
    for (const store of stores) await finished(store);
    await redis.stopReplication();
    await redis.failOver();
    for (let minute = 0; minute < 4; minute++) {
      await finished(busy);
      await passMinute(redis.replica);
      for (const store of stores) expect(store.status()).toMatchObject({ serving: true, gaps: [] });
      if (minute === 0) stores.push(await redis.open({ strict: true }));
    }
    for (const store of stores) await finished(store);
  });
});

describe("a failover behind a proxy", () => {
  it("holds calls for at most the command timeout, and does not let them fail open", async () => {
    const { store, kept, proxy, replica } = await withLostResult("redis", { commandTimeout: durationMs(2000) });
    proxy.onRequest = (text) => text.includes(RUN_KEY) && replica.hold(); // only a probe reads that key
    const rejected = retryFailingOpen(store, kept);
    await expect.poll(() => replica.isHeld, SOON).toBe(true);
    const outcomes = await Promise.all([rejected, retryFailingOpen(store, kept)]);
    expect(outcomes).toEqual(["STORE_UNAVAILABLE", "STORE_UNAVAILABLE"]);
    proxy.onRequest = () => {};
    replica.letGo();
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
  });

  it.each([`run_id:${"a".repeat(40)}`, "#".repeat(47)])("is found when idle, if INFO always shows %s", async (line) => {
    const redis = await managedRedis("redis");
    redis.proxy.rewriteResponse = (text) => text.replaceAll(/run_id:\w{40}/g, line);
    const store = await redis.open();
    await redis.stopReplication();
    await finished(store);
    await redis.failOver();
    await passMinute(redis.replica);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
  });

  it("gives sidecars that do not check two minutes, and then reports only one that has not written", async () => {
    for (const writes of [true, false]) {
      const redis = await managedRedis("redis");
      const silent = await redis.open();
      vi.mocked(setInterval).mockClear(); // like version 0.4.0, it never checks its writes
      const warned = await redis.open({ strict: true, clock: SKEWED });
      await finished(silent);
      await redis.stopReplication();
      await redis.failOver();
      await passMinute(redis.replica);
      // The two minutes start when the sidecar has seen the new server, so the clock must wait for that.
      const client = lab.client(redis.replica);
      await expect.poll(() => client.get("onceward:here"), SOON).toContain(await runOf(redis.replica));
      await passMinute(redis.replica);
      await finished(warned);
      if (writes) await finished(silent);
      await passMinute(redis.replica);
      if (!writes) await expect.poll(() => warned.status().reason, SOON).toContain("is gone");
      else await expect.poll(() => client.get(RUN_KEY), SOON).toContain(await runOf(redis.replica));
      expect(warned.status().serving).toBe(writes);
    }
  });
});

async function runOf(server: RedisServer): Promise<string> {
  return /run_id:(\w+)/.exec(await lab.client(server).info("server"))?.[1] ?? "no run id";
}

describe("the check of a sidecar's last write", () => {
  it("reports nothing if two sidecars share an index, although the clock is behind or one shuts down", async () => {
    const server = await lab.server();
    const client = lab.client(server);
    const open = () => lab.open(main(server), { random: () => 0 });
    const [one, two] = [await open(), await open()];
    const ahead = Buffer.alloc(8);
    ahead.writeBigUInt64BE(BigInt(Date.now() + 3_600_000) * 1000n);
    await client.setrange(HEADER_KEY, 16, ahead); // write numbers now follow the last token, not the clock
    const queues = await Promise.all([one, two].map(async ({ inbox }) => new TestQueue(await inbox.open())));
    const stored = async () => (await client.getrangeBuffer(TOKENS_KEY, 0, 7)).readBigUInt64BE();
    for (const write of [() => finished(two), () => queues[1]?.add("event")]) {
      for (let n = 0; n < 5; n++) await queues[0]?.add(randomUUID());
      const before = await stored();
      await write();
      expect(await stored()).toBeGreaterThan(before);
    }
    await two.close();
    await finished(one);
    expect(one.status().gaps).toEqual([]);
  });

  it("is not deceived by the shutdown mark of a sidecar with the same index", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server), { ...ACCEPTS_LAG, random: () => 0 });
    await finished(store);
    await lab.client(server).set(TOKENS_KEY, Buffer.from([0x80, 0, 0, 0, 0, 0, 0, 1]));
    await finished(store);
    expect(store.status().gaps).toHaveLength(1);
  });

  it("reports nothing for a merge, and a restore only until its loss is accepted", async () => {
    const [first, second] = [await lab.server({ args: AOF_ALWAYS }), await lab.server({ args: AOF_ALWAYS })];
    const [proxy, backup] = [await failoverProxy(first), backupFile()];
    await lab.accept(first);
    const store = await lab.open([{ name: "main", url: proxy.url("redis") }], { strict: true });
    const kept = await finished(store);
    await copy(first.url(), backup);
    await finished(store);
    await Promise.all([copy(backup, first.url(), "--merge"), copy(backup, second.url())]);
    await finished(store);
    expect(store.status().warnings).not.toContainEqual(
      expect.objectContaining({ message: expect.stringMatching(LOST) }),
    );

    proxy.switchTo(second);
    await expect(kept.begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await accept(store);
    const { gaps } = store.status();
    expect(gaps).toHaveLength(1);
    for (let minute = 0; minute < 3; minute++) {
      await finished(store);
      await passMinute(second);
    }
    expect(await kept.begin()).toMatchObject({ kind: "replay" });
    expect(store.status().gaps).toEqual(gaps);
  });

  it("reports nothing after a long idle time: the last writes never expire", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    await finished(store);
    skippedMs += 30 * 86_400_000;
    await passMinute(server);
    expect(await lab.client(server).pttl(TOKENS_KEY)).toBe(-1);
    await finished(store);
    expect(store.status().gaps).toEqual([]);
  });
});
