import { expect, it, onTestFinished } from "vitest";
import { durationMs, slot } from "../../../../src/base/units.ts";
import { newShardSet } from "../../../../src/store/redis/open.ts";
import { readStoreScripts } from "../../../../src/store/redis/scripts/load.ts";
import { clusterShards } from "../../../support/cluster-harness.ts";
import { storeOptions } from "../../../support/redis-harness.ts";
import { SOON } from "../../../support/redis-lab.ts";
import type { RedisServer } from "../../../support/redis-server.ts";
import { allServed, fillLanes, finishedIn, lane, openStore, startCluster } from "./lab.ts";

const address = ({ port }: RedisServer) => `127.0.0.1:${port}`;

it("a reply that a lane's previous master sends after the move is not acknowledged", async () => {
  const cluster = await startCluster({ masters: 2 });
  const options = storeOptions(clusterShards(cluster.url()));
  const shards = await newShardSet({ ...options, scripts: readStoreScripts() });
  onTestFinished(() => shards.close());
  await shards.open(options.firstVerifyTimeout);
  const shard = shards.shardOf(slot(0));
  const reply = Promise.withResolvers<string>();
  const late = shard.use(() => reply.promise);
  await cluster.moveSlots([lane(0).clusterSlot], cluster.nodes[1] as RedisServer);
  await shard.send("get", shard.keys.header); // follows MOVED
  reply.resolve("OK");
  await expect(late).rejects.toThrow("shard lane-00 moved to another master during the call");
});

it("a promoted replica is found although the only seed is dead", async () => {
  const single = await startCluster({ masters: 1, replicas: 1 });
  const [master, replica] = single.nodes as [RedisServer, RedisServer];
  await expect.poll(async () => String(await single.client(master).cluster("SLOTS")), SOON).toContain(replica.port);
  const store = await openStore(single.url([master]), { connectTimeout: durationMs(2000) });
  const finished = await finishedIn(store, 9);
  await single.group.replicated(master, 1);
  await master.kill();
  await single.client(replica).cluster("FAILOVER", "TAKEOVER");
  await expect.poll(() => store.status().shards, SOON).toMatchObject([{ name: address(replica), state: "serving" }]);
  expect(await finished.begin()).toMatchObject({ kind: "replay" });
  expect(store.status().gaps).toEqual([]);
});

it("a planned failover fails no call, and an idle sidecar follows it at once to check its writes", async () => {
  const cluster = await startCluster({ masters: 1, replicas: 1 });
  const master = cluster.nodes[0] as RedisServer;
  const [busy, idle] = [await openStore(cluster.url()), await openStore(cluster.url())];
  await allServed(idle);
  const effects = await fillLanes(idle);
  await expect.poll(() => cluster.client(master).pubsub("NUMSUB", "onceward:ended"), SOON).toContain(2);
  const promoted = await cluster.failover(master);
  await fillLanes(busy);
  // Well before the idle sidecar's next regular refresh.
  await expect.poll(() => idle.status().shards, SOON).toMatchObject([{ name: address(promoted), state: "serving" }]);
  for (const effect of effects) expect(await effect.begin()).toMatchObject({ kind: "replay" });
});
