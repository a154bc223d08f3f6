import type { Redis } from "ioredis";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { locationOf, type RecordAddress } from "../../../src/domain/address.ts";
import type { IdempotencyStore, ListQuery } from "../../../src/store/port.ts";
import { recordKey, unfinishedKey } from "../../../src/store/redis/scripts/keys.ts";
import { readStoreScripts } from "../../../src/store/redis/scripts/load.ts";
import { censusOf } from "../../support/census.ts";
import { address, beginCommand, freshNamespace } from "../../support/commands.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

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

const query = (namespace: string, parts: Partial<ListQuery> = {}): ListQuery => ({
  ...{ namespace, states: new Set(), olderThan: durationMs(0), limit: 100, cursor: "", ...parts },
});

/** Every page's keys; `between` is called after each page. */
async function pages(namespace: string, limit: number, between = async () => {}) {
  const all: string[][] = [];
  for (let cursor = ""; all.length === 0 || cursor !== "";) {
    const page = await store.list(query(namespace, { limit, cursor }));
    all.push(page.records.map(({ record }) => record.address.key));
    cursor = page.next;
    await between();
  }
  return all;
}

async function startMany(count: number, parts: Partial<RecordAddress>): Promise<RecordAddress[]> {
  const addresses = Array.from({ length: count }, () => address(parts));
  await Promise.all(addresses.map((at) => store.begin(at, beginCommand())));
  return addresses;
}

const keysOf = (addresses: readonly RecordAddress[]) => addresses.map(({ key }) => key).sort();

describe("the list of a namespace's unfinished records", () => {
  it.each([1, 7, 100, 1000])("has every record once in pages of %i", async (limit) => {
    const namespace = freshNamespace();
    const started = await startMany(300, { namespace });
    await startMany(20, { namespace: freshNamespace() });
    const found = await pages(namespace, limit);
    expect(found.flat().sort()).toEqual(keysOf(started));
    expect(found.every((page) => page.length <= limit)).toBe(true);
  });

  it("is in creation order, regardless of later changes", async () => {
    const namespace = freshNamespace();
    const started: RecordAddress[] = [];
    for (let n = 0; n < 10; n++) {
      started.push(...(await startMany(1, { namespace })));
      await sleep(durationMs(2)); // another millisecond for each
    }
    const oldest = subjectOf(live(store), started[0] as RecordAddress);
    await oldest.renew((await oldest.read()).token);
    expect((await pages(namespace, 3)).flat()).toEqual(started.map(({ key }) => key));
  });

  it("pages through many records with the same creation time", async () => {
    const namespace = freshNamespace();
    const started = await startMany(400, { namespace, stream: "one" });
    const index = unfinishedKey(namespace);
    const ids = await redis.zrange(index, "0", "-1");
    await redis.call("ZADD", index, ...ids.flatMap((id) => ["1800000000000", id]));
    expect((await pages(namespace, 3)).flat().sort()).toEqual(keysOf(started));
    expect((await pages(namespace, 399)).flat().sort()).toEqual(keysOf(started));
  });

  it.each([1, 2, 10, 1000])("covers several shards, in pages of %i", async (limit) => {
    const servers = await Promise.all([lab.server(), lab.server(), lab.server()]);
    store = await lab.open(servers.map((one, n) => ({ name: `shard-${n}`, url: one.url() })));
    const namespace = freshNamespace();
    const inOneStream = await startMany(30, { namespace, stream: "one" });
    const started = [...inOneStream, ...(await startMany(60, { namespace }))];
    const found = await pages(namespace, limit);
    expect(found.slice(0, -1).every((page) => page.length === limit)).toBe(true);
    expect(found.flat().sort()).toEqual(keysOf(started));
    const { in_progress } = await censusOf(store, namespace, limit);
    expect(in_progress?.records).toBe(started.length);
  });

  it("has each unchanged record once while others are added and removed between pages", async () => {
    const namespace = freshNamespace();
    const staying = await startMany(120, { namespace });
    const leaving = await startMany(120, { namespace });
    const going = [...leaving];
    const found = await pages(namespace, 10, async () => {
      for (const at of going.splice(0, 15)) await store.forget(at, { fenceMs: durationMs(1000) });
      await startMany(5, { namespace });
    });
    const counts = staying.map(({ key }) => found.flat().filter((one) => one === key).length);
    expect(counts).toEqual(staying.map(() => 1));
  });

  it("ends a page early after scanning the maximum number of records, and the next page continues", async () => {
    const namespace = freshNamespace();
    const started = await startMany(1500, { namespace });
    const none = query(namespace, { states: new Set(["dead_lettered"]) });
    const first = await store.list(none);
    expect(first.records).toEqual([]);
    expect(first.next).not.toBe("");
    let cursor = first.next;
    for (let n = 0; cursor !== "" && n < 10; n++) cursor = (await store.list({ ...none, cursor })).next;
    expect(cursor).toBe("");
    expect((await pages(namespace, 1000)).flat()).toHaveLength(started.length);
  });

  it.each(["list", "census"])("removes only absent and finished records from its index during a %s", async (by) => {
    const namespace = freshNamespace();
    const [gone, finished, damaged, wrongType, running] = await startMany(5, { namespace, stream: "one" });
    if (!gone || !finished || !damaged || !wrongType || !running) throw new Error();
    const index = unfinishedKey(namespace);
    const { token } = await subjectOf(live(store), finished).read();
    await subjectOf(live(store), finished).finish(token);
    await redis.call("ZADD", index, "1", recordKey(locationOf(finished)));
    await redis.del(recordKey(locationOf(gone)));
    await redis.set(recordKey(locationOf(damaged)), "no record");
    await redis.del(recordKey(locationOf(wrongType)));
    await redis.lpush(recordKey(locationOf(wrongType)), "not even a string");
    if (by === "list") {
      const page = await store.list(query(namespace));
      expect(page.records.map((one) => one.record.address)).toEqual([running]);
    } else {
      const { in_progress, ...others } = await censusOf(store, namespace, 100);
      expect([in_progress?.records, others]).toEqual([1, {}]);
    }
    const kept = [damaged, wrongType, running].map((at) => recordKey(locationOf(at))).sort();
    await expect.poll(async () => (await redis.zrange(index, "0", "-1")).sort(), SOON).toEqual(kept);
  });

  it("keeps the entry of a key that starts again between the sweep's read and its removal", async () => {
    const at = address({ namespace: freshNamespace() });
    const [key, index] = [recordKey(locationOf(at)), unfinishedKey(at.namespace)];
    const drop = () => redis.eval(readStoreScripts().drop.text, 2, key, index);
    await redis.zadd(index, "1", key);
    expect(await drop()).toBe(1);
    await store.begin(at, beginCommand());
    expect(await drop()).toBe(0);
    expect(await pages(at.namespace, 10)).toEqual([[at.key]]);
  });

  it("rejects an invalid cursor", async () => {
    for (const cursor of ["x", "!!", Buffer.from("4096:1:").toString("base64url"), "a".repeat(500)]) {
      await expect(store.list(query("default", { cursor }))).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
        violations: [{ field: "page_token" }],
      });
    }
  });
});
