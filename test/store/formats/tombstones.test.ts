/** How compact tombstones are stored. Their outcomes are in test/conformance/tombstone.cases.ts. */
import { describe, expect, it, onTestFinished } from "vitest";
import { locationOf, type RecordAddress } from "../../../src/domain/address.ts";
import type { FinishedRecord } from "../../../src/domain/record.ts";
import { compactionOf } from "../../../src/store/format/compaction.ts";
import { storedSlot } from "../../../src/store/format/record-slot.ts";
import { packTombstone, tombstoneExpiry, tombstoneRecord } from "../../../src/store/format/tombstone.ts";
import { unpackRecord } from "../../../src/store/format/unpack-record.ts";
import { ShardKeys, slotOfBucket } from "../../../src/store/redis/scripts/keys.ts";
import type { Harness } from "../../conformance/harness.ts";
import { address, DAY, fingerprint, HOUR, MINUTE, result } from "../../support/commands.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { openRedis, SWEEP_AFTER_MS } from "../../support/redis-harness.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { serveStore } from "../../support/sidecar.ts";
import { narrow, subjectOf } from "../../support/subject.ts";
import { nothingIsLeft, SWEEP_EVERY_MS } from "../../support/sweep.ts";

// A compact tombstone is a smaller form of tombstone. On Redis it is one field of a hash, called a bucket, which it
// shares with other tombstones of its slot (hash partition). In the embedded store, the sweep (the background job that
// deletes expired data) shrinks the record in place.

const lab = redisLab();
const keys = new ShardKeys();
const fieldOf = (at: RecordAddress) => Buffer.from(locationOf(at).id, "base64url");

async function succeed(harness: Harness, at = address(), { resultMs = HOUR, tombstone = DAY } = {}) {
  const [effect, retention] = [subjectOf(harness, at), { result: resultMs, tombstone, compact: true }];
  const { token } = (await effect.start({ fingerprints: [fingerprint("request")], retention })).record;
  const { record } = await effect.finish(token, { result: result({ contentType: "text/plain" }), retention });
  return { ...effect, record: record as FinishedRecord };
}

async function redisWithTestClock() {
  const harness = await openRedis(1);
  onTestFinished(harness.close);
  return harness;
}

/** Addresses whose tombstones share a bucket. One stream gives them one slot. */
function inOneBucket(count: number): RecordAddress[] {
  const all = Array.from({ length: count * 1024 }, (_, n) => address({ stream: "one", key: `key ${n}` }));
  const buckets = Map.groupBy(all, (at) => keys.bucket(locationOf(at)));
  return ([...buckets.values()][0] ?? []).slice(0, count);
}

describe("compact tombstones on Redis:", () => {
  it("only the hash field outlives the result, and a sidecar without compact tombstones finds it", async () => {
    const server = await lab.server();
    const [one, other, redis] = [await lab.open(main(server)), await lab.open(main(server)), lab.client(server)];
    const { at } = await succeed(live(one), address(), { resultMs: 1 });
    await expect.poll(() => redis.keys("{ow*"), SOON).toEqual([keys.bucket(locationOf(at))]);
    narrow("replay", await subjectOf(live(other), at).begin());
    narrow("mismatch", await subjectOf(live(other), at).begin({ fingerprints: [fingerprint("another")] }));
    expect(await redis.keys("{ow*")).toHaveLength(1);
  });

  it.each(["", "a stream"])("Lua and TypeScript agree on key, field and value (stream %j)", async (stream) => {
    const redis = await redisWithTestClock();
    for (let n = 0; n < 50; n++) {
      const { at, record, read } = await succeed(redis, address({ stream: stream && `${stream} ${n}` }));
      const location = locationOf(at);
      const value = (await redis.call("HGET", keys.bucket(location), fieldOf(at))) as Buffer;
      expect(value).toEqual(packTombstone(record));
      expect([value.length, tombstoneExpiry(value)]).toEqual([40, record.expiresAt]);
      expect(slotOfBucket(keys.bucket(location))).toBe(location.slot);
      await redis.advance(HOUR);
      expect(unpackRecord(tombstoneRecord(value), { address: at, id: "", name: "" }).record).toEqual(await read());
    }
  });

  it("a bucket expires after its last tombstone, and each write deletes expired tombstones", async () => {
    const redis = await redisWithTestClock();
    const [long, last, ...short] = inOneBucket(8);
    const { at, record } = await succeed(redis, long, { tombstone: 3 * DAY });
    for (const one of short) await succeed(redis, one);
    const bucket = keys.bucket(locationOf(at));
    expect(await redis.call("HLEN", bucket)).toBe(7);
    expect(await redis.call("PEXPIRETIME", bucket)).toBe(record.expiresAt + SWEEP_AFTER_MS + 1000 + (3 * DAY) / 8);
    await redis.advance(DAY);
    await succeed(redis, last);
    expect(await redis.call("HLEN", bucket)).toBe(2);
  });

  it("a new tombstone is not deleted as expired when it replaces an expired one of the same address", async () => {
    const redis = await redisWithTestClock();
    const { at } = await succeed(redis);
    await redis.advance(DAY);
    const again = await succeed(redis, at);
    await redis.call("DEL", keys.record(locationOf(at)));
    expect(await again.state()).toBe("succeeded");
  });

  it("a corrupt field is reported, and can be forgotten", async () => {
    const redis = await redisWithTestClock();
    const effect = await succeed(redis);
    await redis.advance(HOUR);
    await redis.call("HSET", keys.bucket(locationOf(effect.at)), fieldOf(effect.at), "short");
    await expect(effect.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    await effect.forget();
    await effect.start();
  });
});

describe("the embedded sweep", () => {
  it("compacts a record when its result expires, keeps its slot, and deletes it with the tombstone", async () => {
    const store = await openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS });
    onTestFinished(store.close);
    const effect = await succeed(store, address({ stream: "a stream" }));
    const stored = () => store.database().read(store.keyOf(effect.at)) ?? Buffer.alloc(0);
    expect(stored().includes("worker-1")).toBe(true);
    await store.advance(HOUR + 2 * MINUTE);
    const before = await effect.read();
    await expect.poll(() => compactionOf(stored()), SOON).toBe("done");
    expect([stored().length, storedSlot(stored())]).toEqual([100, locationOf(effect.at).slot]);
    expect(await effect.read()).toEqual(before);
    await store.advance(DAY);
    await nothingIsLeft(store);
  });
});

describe("ONCEWARD_TOMBSTONES", () => {
  it("applies per namespace", async () => {
    const store = await openEmbedded();
    const { client, stop } = await serveStore(store.store, { namespaces: { small: { tombstones: "compact" } } });
    onTestFinished(() => stop().then(store.close));
    const afterRetention = async (namespace: string, key: string) => {
      const at = { address: { namespace, key }, lapsePolicy: "HOLD" } as const;
      const { attempt } = await client.begin({ ...at, owner: "worker" });
      const result = { body: Buffer.from("paid"), reference: "receipt" };
      await client.complete({ ...at, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED", result });
      await store.advance(DAY);
      const { outcome, record } = await client.begin(at);
      return [outcome, record?.resultOmitted, record?.owner, record?.result?.omitted];
    };
    expect(await afterRetention("small", "after")).toEqual(["REPLAY", true, "", ["body", "reference"]]);
    expect(await afterRetention("other", "after")).toEqual(["REPLAY", true, "worker", ["body"]]);
  });
});
