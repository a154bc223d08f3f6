import { afterAll, beforeAll, expect, it } from "vitest";
import { hasRedisVersion } from "../../../scripts/support/redis-versions.ts";
import { durationMs } from "../../../src/base/units.ts";
import { DEFAULT_DURABILITY, parseDurability } from "../../../src/config/redis/durability.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { LANES, type LanePlace } from "../../../src/store/redis/cluster/lanes.ts";
import { clusterShards } from "../../support/cluster-harness.ts";
import { untilReady } from "../../support/ready.ts";
import { documentedAcl } from "../../support/redis-acl.ts";
import { RedisCluster } from "../../support/redis-cluster.ts";
import { live, redisLab, SOON } from "../../support/redis-lab.ts";
import { TESTED_VERSION } from "../../support/redis-server.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";

// With ONCEWARD_DURABILITY=replicas:1, the store sends calls to a master in groups. After each group it writes the key
// `onceward:barrier` in one of the lanes, and uses WAIT until a replica has confirmed the writes.

const lab = redisLab();
const [FIRST, SECOND, LAST] = [LANES[0], LANES[1], LANES[63]] as [LanePlace, LanePlace, LanePlace];

let cluster: RedisCluster;
beforeAll(async () => {
  const version = TESTED_VERSION ?? (hasRedisVersion("redis-8.8") ? "redis-8.8" : undefined);
  cluster = await RedisCluster.start({ replicas: 1, version, acl: documentedAcl("cluster", "replicas:") });
});
afterAll(() => cluster.remove());

async function open(): Promise<IdempotencyStore> {
  const options = { durability: parseDurability("replicas:1"), commandTimeout: durationMs(3000) };
  const store = await lab.open(clusterShards(cluster.url()), options);
  await untilReady(store);
  expect(store.status().shards).toHaveLength(3);
  return store;
}

function effectIn(store: IdempotencyStore, lane: LanePlace): Subject {
  const effect = subjectOf(live(store));
  return store.shardOf(effect.at) === lane.name ? effect : effectIn(store, lane);
}

it("advises a durability if none was chosen", async () => {
  const store = await lab.open(clusterShards(cluster.url()), { durability: DEFAULT_DURABILITY });
  await expect.poll(() => store.status().warnings.map(({ code }) => code), SOON).toContain("UNCONFIRMED_REPLICAS");
});

it("a paused replica fails calls, including replays, only in the lanes of its own master", async () => {
  const store = await open();
  const effect = effectIn(store, FIRST);
  await effect.finish((await effect.start()).record.token);
  const [replica] = await cluster.replicasOf(await cluster.masterOf(FIRST.clusterSlot));
  replica?.hold();
  await expect(effect.begin()).rejects.toMatchObject({ refusal: "NOT_DURABLE" });
  await effectIn(store, LAST).start();
  replica?.letGo();
  await expect.poll(() => effect.begin().catch(String), SOON).toMatchObject({ kind: "replay" });
});

it("a lane that is moving fails no other lane's calls in its group, even if it has the barrier key", async () => {
  const store = await open();
  const [from, to] = await Promise.all([FIRST, LAST].map(({ clusterSlot }) => cluster.masterOf(clusterSlot)));
  const source = cluster.client(from ?? expect.unreachable());
  const targetId = String(await cluster.client(to ?? expect.unreachable()).call("cluster", "myid"));
  await source.del(FIRST.keys.fixed("onceward:barrier")); // as if it had been migrated already
  await source.call("cluster", "setslot", FIRST.clusterSlot, "migrating", targetId);
  const results = await Promise.allSettled([FIRST, SECOND].map((lane) => effectIn(store, lane).begin()));
  await source.call("cluster", "setslot", FIRST.clusterSlot, "stable");
  expect(results).toMatchObject([{ reason: { code: "STORE_UNAVAILABLE" } }, { value: { kind: "started" } }]);
});
