/** Servers, stores and proxies of one test file's own, gone at the end of each test. */
import { Redis } from "ioredis";
import { afterEach, expect } from "vitest";
import { parseDurability } from "../../src/config/redis/durability.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { openRedisStore, type RedisStoreOptions } from "../../src/store/redis/open.ts";
import { ACCEPT_LOSS_KEY, HEADER_KEY } from "../../src/store/redis/scripts/keys.ts";
import type { Harness } from "../conformance/harness.ts";
import { reservePort } from "./ports.ts";
import { RedisProxy } from "./proxy.ts";
import { type GroupOptions, ServerGroup } from "./redis-group.ts";
import { storeOptions } from "./redis-harness.ts";
import { RedisSentinel, type SentinelOptions } from "./redis-sentinel.ts";
import { RedisServer, type RedisServerOptions } from "./redis-server.ts";

/** What a store's status comes to, on a busy machine, ms. */
export const SOON = { timeout: 20_000, interval: 5 };

/** An explicit durability `none`: the store serves a master with replicas, and after the loss of its latest writes. */
export const ACCEPTS_LAG = { durability: parseDurability("none") };

/** Waits until the store has stopped for a loss, and accepts that as an operator would. */
export async function acceptLoss({ lossConfirmation }: IdempotencyStore): Promise<void> {
  await expect.poll(() => lossConfirmation?.waiting().length, SOON).toBeGreaterThan(0);
  await lossConfirmation?.accept(lossConfirmation.waiting().map(({ name }) => name));
}

type Shards = RedisStoreOptions["shards"];

export function redisLab() {
  const closing: (() => unknown)[] = [];
  const atEnd = <Thing>(thing: Thing, close: () => unknown): Thing => {
    closing.unshift(close);
    return thing;
  };
  afterEach(async () => {
    for (const close of closing.splice(0)) await close();
  });
  const client = (server: RedisServer, db = 0) => {
    const redis = new Redis({ path: server.socket, db });
    redis.on("error", () => {}); // servers come and go in these tests
    return atEnd(redis, () => redis.disconnect());
  };
  return {
    server: async (options?: RedisServerOptions) => {
      const server = await RedisServer.start(options);
      return atEnd(server, () => server.remove());
    },
    /** A master with replicas that are in sync. */
    replicated: async (replicas: number, options: GroupOptions = {}) => {
      const group = await ServerGroup.create(options);
      atEnd(group, () => group.remove());
      const master = await group.startNode(await reservePort(), []);
      const startReplica = async () => group.startNode(await reservePort(), [`replicaof 127.0.0.1 ${master.port}`]);
      const started = await Promise.all(Array.from({ length: replicas }, startReplica));
      await group.replicated(master, replicas);
      return { group, master, replicas: started, startReplica };
    },
    sentinel: async (options?: SentinelOptions) => {
      const sentinel = await RedisSentinel.start(options);
      return atEnd(sentinel, () => sentinel.remove());
    },
    proxy: async (server: RedisServer) => {
      const proxy = await RedisProxy.start(server.socket);
      return atEnd(proxy, () => proxy.close());
    },
    /** A store under the true clock. */
    open: async (shards: Shards, parts?: Partial<RedisStoreOptions>): Promise<IdempotencyStore> => {
      const store = await openRedisStore(storeOptions(shards, parts));
      return atEnd(store, () => store.close());
    },
    client,
    /** Confirms an empty server for strict mode, or accepts a loss. */
    accept: (server: RedisServer) => client(server).set(ACCEPT_LOSS_KEY, "yes"),
    /** Whether a server carries a header. */
    stamped: async (server: RedisServer) => (await client(server).exists(HEADER_KEY)) === 1,
  };
}

/** A store as the cases take it; its clock is the true one, so that nobody moves it. */
export function live(store: IdempotencyStore): Harness {
  const not = () => Promise.reject(new Error("a store under the true clock"));
  return {
    store,
    nowUs: () => Date.now() * 1000,
    advance: not,
    lose: not,
    noticeLoss: not,
    putStream: not,
    close: () => store.close(),
  };
}

/** One shard named `main`. */
export function main(where: { url(db?: number): string }, db = 0): Shards {
  return [{ name: "main", url: where.url(db) }];
}
