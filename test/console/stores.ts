import { PostgresServer } from "../support/postgres-server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { RedisServer } from "../support/redis-server.ts";

export type StoreName = "embedded" | "Redis" | "Redis shards" | "Redis Cluster" | "PostgreSQL";

export interface LabStore {
  /** The settings for `startLab`. */
  readonly env: Readonly<Record<string, string>>;
  /** Empty unless the store is one Redis or its shards. */
  readonly redis: readonly RedisServer[];
  remove(): Promise<unknown>;
}

export async function startStore(name: StoreName): Promise<LabStore> {
  if (name === "embedded") return { env: {}, redis: [], remove: async () => {} };
  if (name === "PostgreSQL") {
    const server = await PostgresServer.start();
    return {
      env: { ONCEWARD_STORE: server.url(await server.newDatabase()) },
      redis: [],
      remove: () => server.remove(),
    };
  }
  if (name === "Redis Cluster") {
    const cluster = await RedisCluster.start();
    return { env: { ONCEWARD_STORE: cluster.url() }, redis: [], remove: () => cluster.remove() };
  }
  const redis = await Promise.all(Array.from({ length: name === "Redis" ? 1 : 3 }, () => RedisServer.start()));
  const url = redis.map((one, n) => `${name === "Redis" ? "" : `s${n}=`}${one.url()}`).join(",");
  return { env: { ONCEWARD_STORE: url }, redis, remove: () => Promise.all(redis.map((one) => one.remove())) };
}
