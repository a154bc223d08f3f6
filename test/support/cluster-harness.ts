/** Stores on a real Redis Cluster. */
import { LANE_TABLE, LANES } from "../../src/store/redis/cluster/lanes.ts";
import type { RedisStoreOptions } from "../../src/store/redis/open.ts";
import type { RedisCluster } from "./redis-cluster.ts";
import {
  CLOCK_KEY,
  CLOCK_SNIPPET,
  openHarness,
  type RedisHarness,
  type ShardPlace,
  storeOptions,
} from "./redis-harness.ts";

/** A script can only read keys of its own lane, so each lane has a clock. */
export const LANE_CLOCK_SNIPPET = CLOCK_SNIPPET.replace(
  `'${CLOCK_KEY}'`,
  `string.sub(KEYS[1], 1, 8) .. '${CLOCK_KEY}'`,
);

/** The `shards` option for a cluster URL. */
export function clusterShards(url: string): RedisStoreOptions["shards"] {
  return [{ name: "main", url }];
}

/** The keys of each lane, with a connection to its current master. */
export function lanePlaces(cluster: RedisCluster): Promise<ShardPlace[]> {
  return Promise.all(
    LANES.map(async ({ keys, clusterSlot }) => ({ keys, client: cluster.client(await cluster.masterOf(clusterSlot)) })),
  );
}

/** Opens a store under a clock that only the test moves. Closing it empties the cluster, which keeps running. */
export async function openCluster(
  cluster: RedisCluster,
  parts: Partial<RedisStoreOptions> = {},
): Promise<RedisHarness> {
  const options = storeOptions(clusterShards(cluster.url()), { ...parts, clockSnippet: LANE_CLOCK_SNIPPET });
  const harness = await openHarness(options, LANE_TABLE, await lanePlaces(cluster), () => emptyCluster(cluster));
  return { ...harness, servers: await cluster.masters() };
}

export async function emptyCluster(cluster: RedisCluster): Promise<void> {
  for (const master of await cluster.masters()) await cluster.client(master).flushall();
}
