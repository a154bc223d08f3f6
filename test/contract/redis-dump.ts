/** The contents of a Redis as JSON, from which any Redis can be filled. Expiry times are left out. */
import { deflateSync, inflateSync } from "node:zlib";
import { Redis } from "ioredis";
import { CLOCK_KEY, SWEEP_AFTER_MS } from "../support/redis-harness.ts";
import type { RedisServer } from "../support/redis-server.ts";

/** Longer strings are compressed, to keep the recordings small. */
const PLAIN_BYTES_MAX = 4096;

interface RedisDump {
  /** In base64. */
  readonly strings: Record<string, string>;
  /** Compressed, in base64. */
  readonly longStrings?: Record<string, string>;
  /** Member, score, member, score … */
  readonly sortedSets: Record<string, readonly string[]>;
  /** Field, value, field, value …, in base64. */
  readonly hashes?: Record<string, readonly string[]>;
}

/** Leaves out the keys that Redis would have deleted by `nowUs`, which is the time on the test's clock. */
export async function dumpOf(server: RedisServer, nowUs: number): Promise<RedisDump> {
  const redis = new Redis({ path: server.socket });
  const dump: Required<RedisDump> = { strings: {}, longStrings: {}, sortedSets: {}, hashes: {} };
  try {
    for (const key of (await redis.keys("*")).sort()) {
      const expiresAt = (await redis.pexpiretime(key)) - SWEEP_AFTER_MS;
      if (key.endsWith(CLOCK_KEY) || (expiresAt > 0 && expiresAt * 1000 < nowUs)) continue;
      const type = await redis.type(key);
      if (type === "string") {
        const value = (await redis.getBuffer(key)) ?? Buffer.alloc(0);
        if (value.length > PLAIN_BYTES_MAX) dump.longStrings[key] = deflateSync(value).toString("base64");
        else dump.strings[key] = value.toString("base64");
      } else if (type === "zset") {
        dump.sortedSets[key] = (await redis.zrange(key, "0", "-1", "WITHSCORES")).map(String);
      } else if (type === "hash") {
        const [, pairs] = await redis.hscanBuffer(key, "0", "COUNT", 1_000_000);
        dump.hashes[key] = pairs.map((bytes) => bytes.toString("base64"));
      } else {
        throw new Error(`${key} is a ${type}: add that type to redis-dump.ts`);
      }
    }
  } finally {
    redis.disconnect();
  }
  return dump;
}

export async function fill(server: RedisServer, dump: RedisDump): Promise<void> {
  const { strings, longStrings = {}, sortedSets, hashes = {} } = dump;
  const redis = new Redis({ path: server.socket });
  const bytes = (text: string) => Buffer.from(text, "base64");
  await Promise.all([
    ...Object.entries(strings).map(([key, value]) => redis.set(key, bytes(value))),
    ...Object.entries(longStrings).map(([key, value]) => redis.set(key, inflateSync(bytes(value)))),
    ...Object.entries(sortedSets).map(([key, pairs]) => redis.call("ZADD", key, ...pairs.toReversed())),
    ...Object.entries(hashes).map(([key, pairs]) => redis.call("HSET", key, ...pairs.map(bytes))),
  ]).finally(() => redis.disconnect());
}
