import { expect, it, onTestFinished } from "vitest";
import { slot } from "../../../../src/base/units.ts";
import { newShardSet } from "../../../../src/store/redis/open.ts";
import { readStoreScripts } from "../../../../src/store/redis/scripts/load.ts";
import { clusterShards } from "../../../support/cluster-harness.ts";
import { storeOptions } from "../../../support/redis-harness.ts";
import type { RedisServer } from "../../../support/redis-server.ts";
import { lane, startCluster } from "./lab.ts";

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
