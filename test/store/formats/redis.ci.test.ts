import { setTimeout as pause } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { ALL_FORMATS } from "../../../src/domain/store-format.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { GENERATION_KEY, HEADER_KEY, ShardKeys, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { DAY, HOUR, MINUTE, result } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { streamOf } from "../../support/ordered.ts";
import { shardsOn } from "../../support/redis-harness.ts";
import { acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { narrow, subjectOf } from "../../support/subject.ts";
import { lowerShard } from "./format-1.ts";

// An upgrade raises the format of the stored data from 2 to 3. Each Redis shard stores its format in two keys: the
// "stamp" (a digest of the format and the shard names) and the "marker" (JSON that also holds the generation, an id
// that changes when data is lost). Each sidecar registers the highest format that it supports under its index, a number
// that identifies it on the shard.

const lab = redisLab();
const WITH_KEYS = { formatRange: ALL_FORMATS };
const BODY = Buffer.from('{"amount":100}'.repeat(200));

const markerOf = async (server: RedisServer) => JSON.parse((await lab.client(server).get(GENERATION_KEY)) ?? "{}");
const stampOf = (server: RedisServer) => lab.client(server).getrangeBuffer(HEADER_KEY, 0, 15);
const disconnectAll = (server: RedisServer) =>
  lab.client(server).call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");

/** Runs an effect with a retry and a compressible result. Returns the length of its history. */
async function runEffect(store: IdempotencyStore, { stream = "", compact = false } = {}): Promise<number> {
  const effect = subjectOf(live(store), { stream });
  await effect.fail((await effect.start()).record.token, { retryAfterMs: 1 });
  let begun = await effect.begin();
  while (begun.kind === "backing_off") {
    await pause(1); // The embedded store responds without I/O, which would starve the timer that moves its clock.
    begun = await effect.begin();
  }
  const { token } = narrow("started", begun).record;
  await effect.finish(token, { result: result({ body: BODY }), retention: { result: HOUR, tombstone: DAY, compact } });
  const { record } = narrow("replay", await effect.begin());
  expect(record.result?.body).toEqual(BODY);
  return record.extensions?.history.length ?? 0;
}

/** Upgrades while 16 loops run effects and add inbox events. Any failed call rejects. */
async function upgradeUnderLoad(stores: readonly [IdempotencyStore, ...IdempotencyStore[]]): Promise<void> {
  const histories: number[] = [];
  let endAt = Number.POSITIVE_INFINITY;
  const loops = stores.flatMap((store) =>
    Array.from({ length: 16 / stores.length }, async (_, loop) => {
      const queue = new TestQueue(await store.inbox.open());
      for (let n = 0; histories.length < endAt; n++) {
        histories.push(await runEffect(store, { stream: loop % 2 === 0 ? "" : `stream ${loop}`, compact: true }));
        await queue.add(`event ${n}`);
      }
    }),
  );
  const upgrade = async () => {
    await expect.poll(() => histories.length, SOON).toBeGreaterThan(100);
    await stores[0].formats.upgrade();
  };
  await Promise.all([...loops, upgrade().finally(() => (endAt = histories.length + 100))]);
  for (const store of stores) expect(await runEffect(store)).toBe(1);
}

describe("an upgrade under load fails no call", () => {
  it("on three shards with two sidecars", async () => {
    const shards = shardsOn(await Promise.all([1, 2, 3].map(() => lab.server())));
    const stores = [await lab.open(shards, WITH_KEYS), await lab.open(shards, WITH_KEYS)] as const;
    await upgradeUnderLoad(stores);
    for (const store of stores) {
      expect(await store.formats.check()).toEqual({ format: 3, oldSidecars: [] });
      expect(store.status().gaps).toEqual([]);
    }
  });
});

describe("the format of a Redis store", () => {
  it("is raised on every shard by repeating an interrupted upgrade, without changing the generation", async () => {
    const [a, b] = await Promise.all([lab.server(), lab.server()]);
    const store = await lab.open(shardsOn([a, b]), WITH_KEYS);
    const [stamp, marker] = [await stampOf(b), await markerOf(b)];
    await store.formats.upgrade();
    const upgraded = await markerOf(b);
    const hint = ["format 3 (update onceward)"];
    expect(upgraded).toMatchObject({ generation: marker.generation, format: 3, shards: ["a", "b"], table: hint });
    await store.close();
    await lab.client(b).multi().setrange(HEADER_KEY, 0, stamp).set(GENERATION_KEY, JSON.stringify(marker)).exec();
    const again = await lab.open(shardsOn([a, b]), WITH_KEYS);
    expect(again.formats.current()).toBe(2);
    await again.formats.upgrade();
    expect([again.formats.current(), await markerOf(b)]).toEqual([3, upgraded]);
  });

  it("is not raised on any shard while one is down", async () => {
    const [a, b] = await Promise.all([lab.server(), lab.server()]);
    const store = await lab.open(shardsOn([a, b]), WITH_KEYS);
    await b.kill();
    await expect.poll(() => store.status().shards[1]?.state, SOON).toBe("unavailable");
    await expect(store.formats.upgrade()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", shard: "b" });
    expect((await markerOf(a)).format).toBe(2);
  });

  it("stays 3 after a loss of all data, although a new store would get format 2", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server), WITH_KEYS);
    await store.formats.upgrade();
    const stamp = await stampOf(server);
    await lab.client(server).flushall();
    await expect(runEffect(store)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await acceptLoss(store);
    expect(await runEffect(store)).toBe(1);
    expect(await stampOf(server)).toEqual(stamp);
  });

  it("is copied from the other shards to an emptied shard", async () => {
    const [a, b] = await Promise.all([lab.server(), lab.server()]);
    await (await lab.open(shardsOn([a, b]), { formatRange: { min: 3, max: 3 } })).close();
    await lab.client(a).flushall();
    await acceptLoss(await lab.open(shardsOn([a, b]), WITH_KEYS));
    await expect.poll(() => stampOf(a), SOON).toEqual(await stampOf(b));
  });

  it("is raised again after a failover to a replica that missed the upgrade", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server), WITH_KEYS);
    const [stamp, marker] = [await stampOf(server), JSON.stringify(await markerOf(server))];
    await store.formats.upgrade();
    await lab.client(server).multi().setrange(HEADER_KEY, 0, stamp).set(GENERATION_KEY, marker).exec();
    await disconnectAll(server);
    const reader = lab.client(server);
    await expect.poll(() => reader.get(GENERATION_KEY), SOON).toContain('"format":3');
  });

  it("is rejected if it is higher than 3, with an error that says to update onceward", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const stamp = await stampOf(server);
    stamp.writeUInt8((stamp.readUInt8(15) + 2) % 256, 15);
    const marker = JSON.stringify({ ...(await markerOf(server)), format: 4, stamp: stamp.toString("hex") });
    await lab.client(server).multi().setrange(HEADER_KEY, 0, stamp).set(GENERATION_KEY, marker).exec();
    await expect(subjectOf(live(store)).begin()).rejects.toMatchObject({ code: "SHARD_TABLE_CHANGED" });
    await expect(lab.open(main(server))).rejects.toThrow("it was upgraded to format 4: update onceward");
  });
});

describe("the check for sidecars that the upgrade would lock out", () => {
  it.each([
    ["counts one that has not registered", { wroteAgo: 9 * MINUTE }, 1],
    ["ignores one that last wrote over 10 minutes ago", { wroteAgo: 11 * MINUTE }, 0],
    ["ignores one that has shut down", { wroteAgo: 0, hasEnded: true }, 0],
    ["ignores one that has registered", { wroteAgo: 0, registered: { format: 3, ago: MINUTE } }, 0],
    ["counts one that has registered a lower format", { wroteAgo: 0, registered: { format: 2, ago: 0 } }, 1],
    ["counts one whose registration is outdated", { wroteAgo: 0, registered: { format: 3, ago: HOUR } }, 1],
  ])("%s", async (_case, other: Other, count) => {
    const server = await lab.server();
    const [store, redis] = [await lab.open(main(server), { ...WITH_KEYS, random: () => 0 }), lab.client(server)];
    await runEffect(store);
    const [lastWrite, index] = [Buffer.alloc(8), 7];
    lastWrite.writeBigUInt64BE(BigInt(Date.now() - other.wroteAgo) * 1000n + (other.hasEnded ? 1n << 63n : 0n));
    await redis.setrange(TOKENS_KEY, index * 8, lastWrite);
    const { format, ago = 0 } = other.registered ?? {};
    if (format !== undefined) await redis.zadd(new ShardKeys().sidecars, Date.now() - ago, `${index}:${format}`);
    expect((await store.formats.check()).oldSidecars).toHaveLength(count);
  });

  interface Other {
    readonly wroteAgo: number;
    readonly hasEnded?: boolean;
    readonly registered?: { readonly format: number; readonly ago: number };
  }
});

describe("the Redis ACL that the first releases documented", () => {
  /** As the first releases documented it. Users have copied these rules, so they must stay enough. */
  const RULES =
    "on >password ~onceward:* ~{ow* &onceward:ended -@all +evalsha +script|load +time +info +config|get +select +get " +
    "+exists +getrange +mget +set +del +setrange +pexpireat +zadd +zrem +zrange +publish +subscribe";

  async function restricted() {
    const server = await lab.server();
    const admin = lab.client(server);
    await admin.acl("SETUSER", "app", ...RULES.split(" "));
    return { server, admin, shards: [{ name: "main", url: `redis+unix://app:password@localhost${server.socket}` }] };
  }

  it("is enough to raise format 1, to serve, and to upgrade", async () => {
    const { admin, shards } = await restricted();
    await (await lab.open(shards)).close();
    await lowerShard(admin);
    const store = await lab.open(shards, WITH_KEYS);
    for (const format of [2, 3]) {
      expect(await runEffect(store, { stream: "a stream" })).toBe(1);
      const { effect } = streamOf(live(store), "strict_next");
      await effect(1n).begin();
      await effect(1n).forget();
      await store.list({ namespace: "default", states: new Set(), olderThan: durationMs(0), limit: 10, cursor: "" });
      await store.census({ namespace: "default", limit: 10, cursor: "" });
      expect(await store.formats.check()).toEqual({ format, oldSidecars: [] });
      await store.formats.upgrade();
    }
    expect(await admin.acl("LOG")).toEqual([]);
  });

  it("lacks the commands for compact tombstones, so the status names them and full ones are stored", async () => {
    const { admin, shards } = await restricted();
    await (await lab.open(shards)).close();
    const store = await lab.open(shards, { compacts: true });
    const commands = "+hget +hset +hdel +hrandfield +pttl";
    expect(store.status().reason).toContain(commands);
    await runEffect(store, { compact: true });
    expect(await admin.exists(new ShardKeys().compact)).toBe(0);
    await admin.acl("SETUSER", "app", ...commands.split(" "));
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await runEffect(store, { compact: true });
    expect(await admin.exists(new ShardKeys().compact)).toBe(1);
  });

  it("is reported as insufficient by every sidecar once any sidecar has stored a compact tombstone", async () => {
    const { server, shards } = await restricted();
    const store = await lab.open(shards);
    await runEffect(await lab.open(main(server)), { compact: true });
    await expect(subjectOf(live(store)).begin()).rejects.toMatchObject({ refusal: "NOPERM" });
    await expect.poll(() => store.status().reason, SOON).toContain("+hget");
  });
});
