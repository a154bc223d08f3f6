import type { Redis } from "ioredis";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import {
  GENERATION_KEY,
  HEADER_KEY,
  LOSSES_KEY,
  RUN_KEY,
  recordKey,
  TOKENS_KEY,
  unfinishedKey,
} from "../../../src/store/redis/scripts/keys.ts";
import { LEASE, MINUTE, RETENTION, resultOf } from "../../support/commands.ts";
import { bodyKey } from "../../support/redis-harness.ts";
import { acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { narrow, type Subject, subjectOf } from "../../support/subject.ts";

// Each namespace has an "index": a sorted set of the keys of its unfinished records.

const lab = redisLab();
let server: RedisServer;
let store: IdempotencyStore;
let redis: Redis;

beforeAll(async () => {
  server = await RedisServer.start();
});
afterAll(() => server.remove());
beforeEach(async () => {
  store = await lab.open(main(server));
  redis = lab.client(server);
});

function keysOf({ at }: Subject) {
  const place = locationOf(at);
  return { record: recordKey(place), body: bodyKey(place), index: unfinishedKey(at.namespace) };
}

const subject = () => subjectOf(live(store));

describe("a record in Redis", () => {
  it("expires with its retention and is indexed by creation time while unfinished", async () => {
    const one = subject();
    const { record } = await one.start();
    const keys = keysOf(one);
    expect(await redis.pexpiretime(keys.record)).toBe(record.expiresAt);
    expect(Number(await redis.zscore(keys.index, keys.record))).toBe(record.createdAt);
    expect(await redis.exists(keys.body)).toBe(0);
    const header = (await redis.getBuffer(HEADER_KEY)) as Buffer;
    expect(header.readBigUInt64BE(16)).toBe(record.token);
  });

  it("has its expiry updated by Renew and Checkpoint", async () => {
    const one = subject();
    const { record } = await one.start({ leaseMs: MINUTE });
    const keys = keysOf(one);
    for (const move of [one.renew, one.checkpoint]) {
      expect(await move(record.token, { leaseMs: 5 * MINUTE })).toMatchObject({ leaseLeftMs: 5 * MINUTE });
      const moved = await one.read();
      if (moved.state !== "in_progress") throw new Error(moved.state);
      expect(await redis.pexpiretime(keys.record)).toBe(moved.leaseUntil + RETENTION.unfinished);
      expect(Number(await redis.zscore(keys.index, keys.record))).toBe(record.createdAt);
    }
  });

  it("expires with its retention and stays indexed while backing off", async () => {
    const one = subject();
    await one.fail((await one.start()).record.token, { retryAfterMs: MINUTE });
    const failed = await one.read();
    if (failed.state !== "retryable") throw new Error(failed.state);
    const keys = keysOf(one);
    expect(Number(await redis.zscore(keys.index, keys.record))).toBe(failed.createdAt);
    expect(await redis.pexpiretime(keys.record)).toBe(failed.retryAt + RETENTION.unfinished);
  });

  it("is added back to the index by its next change if the index was lost", async () => {
    const one = subject();
    const { record } = await one.start();
    const keys = keysOf(one);
    const calls = [
      () => one.renew(record.token),
      () => one.checkpoint(record.token),
      () => one.fail(record.token, { retryAfterMs: durationMs(1) }),
      () => expect.poll(() => one.begin(), SOON).toMatchObject({ kind: "started", record: { attempts: 2 } }),
    ];
    for (const call of calls) {
      await redis.del(keys.index);
      await call();
      expect(Number(await redis.zscore(keys.index, keys.record))).toBe(record.createdAt);
    }
  });

  it("expires with its tombstone and leaves the index once finished", async () => {
    const one = subject();
    const done = await one.finish((await one.start()).record.token);
    const keys = keysOf(one);
    expect(await redis.pexpiretime(keys.record)).toBe(done.record.expiresAt);
    expect(await redis.zscore(keys.index, keys.record)).toBeNull();
  });

  it.each([1, 5000])("keeps a body of %i bytes in a separate key until it expires or is forgotten", async (size) => {
    const one = subject();
    const done = await one.finish((await one.start()).record.token, { result: resultOf(size) });
    const keys = keysOf(one);
    if (done.record.state !== "succeeded") throw new Error(done.record.state);
    expect(await redis.strlen(keys.body)).toBe(size);
    expect(await redis.strlen(keys.record)).toBeLessThan(400);
    expect(await redis.pexpiretime(keys.body)).toBe(done.record.resultUntil);
    await one.forget();
    expect(await redis.exists(keys.body)).toBe(0);
    expect(await redis.exists(keys.record)).toBe(1);
  });

  it("is still replayed without its body after the body has expired", async () => {
    const one = subject();
    await one.finish((await one.start()).record.token, { result: resultOf(5000) });
    await redis.del(keysOf(one).body);
    const replay = narrow("replay", await one.begin());
    expect(replay).toMatchObject({ kind: "replay", record: { result: { body: undefined, bodySize: 5000 } } });
    expect(await one.complete(replay.record.token, { result: resultOf(5000) })).toMatchObject({ differs: false });
    expect(await one.complete(replay.record.token, { result: resultOf(5001) })).toMatchObject({ differs: true });
  });

  it("counts duplicates without changing its expiry", async () => {
    const one = subject();
    const { record } = await one.start();
    const before = await redis.pexpiretime(keysOf(one).record);
    for (let n = 0; n < 3; n++) await one.begin();
    expect((await one.read()).duplicates).toBe(3);
    expect(await redis.pexpiretime(keysOf(one).record)).toBe(before);
    expect((await one.finish(record.token)).record.duplicates).toBe(3);
  });

  it("caps its duplicate count at 2^32 - 1", async () => {
    const one = subject();
    await one.start();
    await redis.setrange(keysOf(one).record, 56, Buffer.from([0xff, 0xff, 0xff, 0xfe]));
    for (let n = 0; n < 3; n++) await one.begin();
    expect((await one.read()).duplicates).toBe(0xffffffff);
  });

  it("creates no keys besides its own, its body's, the index and the shard's fixed keys", async () => {
    await redis.flushdb();
    await redis.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    await acceptLoss(store);
    await expect.poll(() => store.status().serving).toBe(true);
    const one = subject();
    await one.finish((await one.start()).record.token, { result: resultOf(2000) });
    const two = subject();
    await two.start({ leaseMs: LEASE });
    const found = await redis.keys("*");
    const [first, second] = [keysOf(one), keysOf(two)];
    const ofShard = [GENERATION_KEY, HEADER_KEY, LOSSES_KEY, RUN_KEY, TOKENS_KEY];
    const wanted = [...ofShard, "onceward:sidecars", first.record, first.body, second.record, second.index];
    expect(found.sort()).toEqual(wanted.sort());
  });
});

describe("a corrupt record", () => {
  it.each([
    ["with a newer layout", (bytes: Buffer) => Buffer.concat([Buffer.from([2]), bytes.subarray(1)])],
    ["truncated", (bytes: Buffer) => bytes.subarray(0, 100)],
    ["with trailing bytes", (bytes: Buffer) => Buffer.concat([bytes, Buffer.from("more")])],
    ["only a few bytes long", () => Buffer.from("hello")],
    [
      "with an unknown state",
      (bytes: Buffer) => Buffer.concat([bytes.subarray(0, 1), Buffer.from([9]), bytes.subarray(2)]),
    ],
  ])("%s: every call fails with its shard and slot and changes nothing, until a Forget", async (_what, damage) => {
    const one = subject();
    const { record } = await one.start();
    const key = keysOf(one).record;
    await redis.set(key, damage((await redis.getBuffer(key)) as Buffer), "KEEPTTL");
    const before = await redis.getBuffer(key);
    const calls = [one.begin, () => one.complete(record.token), () => one.renew(record.token), one.get];
    const others = [() => one.checkpoint(record.token), () => one.release(record.token), () => one.resolve()];
    for (const call of [...calls, ...others]) {
      const message = `unreadable record in shard main, slot ${locationOf(one.at).slot}`;
      await expect(call()).rejects.toMatchObject({ code: "STORE_DAMAGED", message });
    }
    expect(await redis.getBuffer(key)).toEqual(before);
    expect(await one.forget()).toEqual({ kind: "forgotten" });
    const anew = await one.start();
    expect(anew.record).toMatchObject({ attempts: 1 });
    expect(anew.record.token).toBeGreaterThan(record.token);
  });
});
