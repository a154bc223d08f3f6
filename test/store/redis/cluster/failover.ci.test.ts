import { expect, it, onTestFinished } from "vitest";
import { durationMs, slot } from "../../../../src/base/units.ts";
import { parseAddressMap } from "../../../../src/config/redis/address-map.ts";
import { newShardSet } from "../../../../src/store/redis/open.ts";
import { readStoreScripts } from "../../../../src/store/redis/scripts/load.ts";
import { clusterShards } from "../../../support/cluster-harness.ts";
import { RedisProxy } from "../../../support/proxy.ts";
import { untilReady } from "../../../support/ready.ts";
import { storeOptions } from "../../../support/redis-harness.ts";
import { ACCEPTS_LAG, SOON } from "../../../support/redis-lab.ts";
import type { RedisServer } from "../../../support/redis-server.ts";
import { openTcp } from "../../../support/tcp.ts";
import { fillLanes, finishedIn, lane, openStore, recordIn, startCluster } from "./lab.ts";

const address = ({ port }: RedisServer) => `127.0.0.1:${port}`;

it("a call fails if its reply comes from a lane's previous master after the lane has moved", async () => {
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

it("a promoted replica is found although the only node named in the URL is down", async () => {
  const single = await startCluster({ masters: 1, replicas: 1 });
  const [master, replica] = single.nodes as [RedisServer, RedisServer];
  await expect.poll(async () => String(await single.client(master).cluster("SLOTS")), SOON).toContain(replica.port);
  const store = await openStore(single.url([master]), { ...ACCEPTS_LAG, connectTimeout: durationMs(2000) });
  const finished = await finishedIn(store, 9);
  await single.group.replicated(master, 1);
  await master.kill();
  await single.client(replica).cluster("FAILOVER", "TAKEOVER");
  await expect.poll(() => store.status().shards, SOON).toMatchObject([{ name: address(replica), state: "serving" }]);
  expect(await finished.begin()).toMatchObject({ kind: "replay" });
  expect(store.status().gaps).toEqual([]);
});

it("a planned failover fails no call, and an idle sidecar switches to the new master promptly", async () => {
  const cluster = await startCluster({ masters: 1, replicas: 1 });
  const master = cluster.nodes[0] as RedisServer;
  const [busy, idle] = [await openStore(cluster.url(), ACCEPTS_LAG), await openStore(cluster.url(), ACCEPTS_LAG)];
  await untilReady(idle);
  const effects = await fillLanes(idle);
  await expect.poll(() => cluster.client(master).pubsub("NUMSUB", "onceward:ended"), SOON).toContain(2);
  const promoted = await cluster.failover(master);
  await fillLanes(busy);
  // Well before the idle sidecar's next regular refresh.
  await expect.poll(() => idle.status().shards, SOON).toMatchObject([{ name: address(promoted), state: "serving" }]);
  for (const effect of effects) expect(await effect.begin()).toMatchObject({ kind: "replay" });
});

it("a redirect to an address that is already connected opens a new connection to that address", async () => {
  const cluster = await startCluster({ masters: 2 });
  const [first, second] = cluster.nodes as [RedisServer, RedisServer];
  // The first master's address leads to the second at first, like a host name whose target has changed.
  const proxy = await RedisProxy.start(second.socket);
  const front = await openTcp(new URL(proxy.url()).pathname);
  onTestFinished(async () => void (await Promise.all([front.stop(), proxy.close()])));
  const addressMap = parseAddressMap(`${address(first)}=127.0.0.1:${front.port}`);
  const store = await openStore(cluster.url([second]), { addressMap, firstVerifyTimeout: durationMs(10) });
  await expect.poll(() => proxy.connections, SOON).toBeGreaterThan(0);
  proxy.retarget(first.socket);
  await untilReady(store);
  await finishedIn(store, 0);
});

it("a master that is out of memory completes running attempts, starts no new ones, and recovers", async () => {
  const cluster = await startCluster({ masters: 1 });
  const client = cluster.client(cluster.nodes[0] as RedisServer);
  const store = await openStore(cluster.url());
  const running = recordIn(store, 1);
  const { token } = (await running.start()).record;
  await client.config("SET", "maxmemory", "1");
  await expect(recordIn(store, 2).begin()).rejects.toThrow("out of memory");
  await running.finish(token);
  await expect.poll(() => store.status().shards[0]?.reason, SOON).toContain("raise its maxmemory");
  await client.config("SET", "maxmemory", "0");
  await untilReady(store);
  await finishedIn(store, 2);
});
