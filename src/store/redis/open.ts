import type { DurationMs } from "../../base/units.ts";
import type { Durability } from "../../config/redis/durability.ts";
import { isSeedUrl, parseSeedUrl } from "../../config/redis/seed-url.ts";
import { LazyInbox } from "../inbox/access.ts";
import { type IdempotencyStore, StoreOpenError } from "../port.ts";
import { resolveEndpoint } from "../redis-client/endpoint.ts";
import { type RedisFiles, secretsFrom } from "../redis-client/files.ts";
import { readStoreScripts } from "./scripts/load.ts";
import { ShardSet, type ShardSetDeps } from "./shards/shard-set.ts";
import { RedisStore } from "./store.ts";

export interface RedisStoreOptions extends Omit<ShardSetDeps, "scripts" | "secrets" | "durable"> {
  /** Absent = none. */
  readonly files?: RedisFiles;
  /** Longest wait until all shards have been probed. */
  readonly firstVerifyTimeout: DurationMs;
  /** Lua in place of `scripts/lib/clock.lua`, for tests that move the clock. */
  readonly clockSnippet?: string;
}

/**
 * Opens the store on one Redis (a shard named `main`) or on several. Returns within `firstVerifyTimeout`, served or
 * not: a Redis that is down is no error, and is served as soon as it is there. See url.ts for the forms of a URL.
 * @throws {StoreOpenError} when a shard that was reached in that time carries the stamp of another table, and when one
 *   of the files is bad.
 */
export async function openRedisStore(options: RedisStoreOptions): Promise<IdempotencyStore> {
  const secrets = options.files && secretsFrom(options.files, options.logger);
  const durable = await durableMode(options.durability);
  const scripts = readStoreScripts(options.clockSnippet, options.formatRange);
  const shards = await newShardSet({ ...options, secrets, durable, scripts });
  await shards.open(options.firstVerifyTimeout);
  const { conflict } = shards;
  const identity = conflict?.monitor.identity;
  const awaitsCopy = identity?.kind === "foreign" && identity.copy === "importing";
  if (conflict === undefined || awaitsCopy) return new RedisStore(shards, lazyInbox(shards, { ...options, durable }));
  await shards.close();
  const what = identity?.kind === "foreign" ? identity.what : "it carries another stamp";
  throw new StoreOpenError(`shard ${conflict.name}: ${what}`);
}

/** Returns the shards that the settings name, or the lanes of a cluster. They are not connected yet. */
export async function newShardSet(deps: ShardSetDeps): Promise<ShardSet> {
  const [{ name, url: text } = { name: "", url: "" }] = deps.shards;
  const url = isSeedUrl(text) ? parseSeedUrl(text) : undefined;
  if (url === undefined) return new ShardSet(deps);
  if (url.family === "sentinel") {
    return new ShardSet({ ...deps, shards: [{ name, url: text, endpoint: await resolveEndpoint(text, deps) }] });
  }
  const { RedisCluster } = await import("./cluster/cluster.ts");
  return new ShardSet(deps, (peers) => new RedisCluster(url, deps, peers));
}

async function durableMode(durability: Durability) {
  if (durability.kind === "none") return undefined;
  const { DurableMode } = await import("./shards/durability/mode.ts");
  return new DurableMode(durability);
}

function lazyInbox(shards: ShardSet, options: RedisStoreOptions & Pick<ShardSetDeps, "durable">): LazyInbox {
  return new LazyInbox({
    mayExist: () => true,
    isShared: true,
    load: async () => {
      const { RedisInbox } = await import("./inbox/store.ts");
      return new RedisInbox(shards, options);
    },
    hasSource: async (source) => {
      const { inboxSlot, SourceKeys } = await import("./inbox/keys.ts");
      const shard = shards.shardOf(inboxSlot(source.namespace));
      return (await shard.send("exists", new SourceKeys(source, shard.keys).counts)) === 1;
    },
  });
}
