import { Redis } from "ioredis";
import { systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import { durationMs, epochUs, type Slot } from "../../src/base/units.ts";
import { DEFAULT_DURABILITY } from "../../src/config/redis/durability.ts";
import { type Location, locationOf, streamLocationOf } from "../../src/domain/address.ts";
import { withLoss } from "../../src/domain/loss.ts";
import { packStream } from "../../src/store/format/stream.ts";
import { readLosses, writeLosses } from "../../src/store/losses.ts";
import { openRedisStore, type RedisStoreOptions } from "../../src/store/redis/open.ts";
import { recordKey, ShardKeys } from "../../src/store/redis/scripts/keys.ts";
import { type ShardTable, shardTable } from "../../src/store/redis/shards/shard-table.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import type { Harness } from "../conformance/harness.ts";
import { HOUR } from "./commands.ts";
import type { RedisSentinel } from "./redis-sentinel.ts";
import { RedisServer } from "./redis-server.ts";

export const CLOCK_KEY = "test:clock";

/** Where the body of a record lies that is kept apart. */
export const bodyKey = (place: Location) => recordKey(place).replace("}r", "}b");

/** How much later than the test's clock says Redis expires a key: a century. */
export const SWEEP_AFTER_MS = 3_153_600_000_000;

/**
 * Stands in for `scripts/lib/clock.lua`: the time is what a key says, and Redis sweeps by its own clock a century late,
 * so that the test's clock alone decides what is there.
 */
export const CLOCK_SNIPPET = `local now_us, sweep_after = tonumber(call('GET', '${CLOCK_KEY}')), ${SWEEP_AFTER_MS}\n`;

/** Options for a store in a test: on a busy machine an answer may take long, and says so by its content alone. */
export function storeOptions(
  shards: RedisStoreOptions["shards"],
  parts: Partial<RedisStoreOptions> = {},
): RedisStoreOptions {
  return {
    shards,
    commandTimeout: durationMs(10_000),
    connectTimeout: durationMs(10_000),
    firstVerifyTimeout: durationMs(20_000),
    strict: undefined,
    durability: DEFAULT_DURABILITY,
    retentionMax: durationMs(HOUR),
    logger: silentLogger,
    clock: systemClock,
    random: systemRandom,
    ...parts,
  };
}

/** `main` for one shard; `a`, `b`, `c` for three. */
export function shardsOn(servers: readonly RedisServer[], db = 0): { name: string; url: string }[] {
  const name = (n: number) => (servers.length === 1 ? "main" : String.fromCharCode(97 + n));
  return servers.map((server, n) => ({ name: name(n), url: server.url(db) }));
}

/** Where one shard or lane is stored. */
export interface ShardPlace {
  readonly client: Redis;
  readonly keys: ShardKeys;
}

export interface RedisHarness extends Harness {
  readonly places: readonly ShardPlace[];
  placeOf(slot: Slot): ShardPlace;
  readonly servers: readonly RedisServer[];
  /** Sends the first server a command, past the store; what it answers is bytes. */
  call(command: string, ...args: ReadonlyArray<string | Buffer>): Promise<unknown>;
}

/** A store on so many Redis of its own, under a clock that only the test moves. */
export async function openRedis(count: number, parts: Partial<RedisStoreOptions> = {}): Promise<RedisHarness> {
  const servers = await Promise.all(Array.from({ length: count }, () => RedisServer.start()));
  const shards = shardsOn(servers);
  const places = servers.map((server) => ({ client: new Redis({ path: server.socket }), keys: new ShardKeys() }));
  const table = shardTable(shards.map(({ name }) => name));
  const options = storeOptions(shards, { ...parts, clockSnippet: CLOCK_SNIPPET });
  const harness = await openHarness(options, table, places, async () => {
    for (const { client } of places) client.disconnect();
    for (const server of servers) await server.remove();
  });
  return { ...harness, servers };
}

/** A store in one database of the master behind these sentinels, under a clock that only the test moves. */
export async function openSentinel(sentinel: RedisSentinel, db: number, parts: Partial<RedisStoreOptions> = {}) {
  const client = new Redis({ path: (await sentinel.master()).socket, db });
  const options = storeOptions([{ name: "main", url: sentinel.url(db) }], { ...parts, clockSnippet: CLOCK_SNIPPET });
  const places = [{ client, keys: new ShardKeys() }];
  const harness = await openHarness(options, shardTable(["main"]), places, async () => client.disconnect());
  return { ...harness, servers: sentinel.nodes };
}

/** Opens a store whose shards or lanes are `places`, in the table's order. `remove` stops their servers. */
export async function openHarness(
  options: RedisStoreOptions,
  table: ShardTable,
  places: readonly ShardPlace[],
  remove: () => Promise<void>,
): Promise<Omit<RedisHarness, "servers">> {
  let nowUs = Date.now() * 1000;
  const setClocks = () =>
    Promise.all(places.map(({ client, keys }) => client.set(keys.fixed(CLOCK_KEY), String(nowUs))));
  await setClocks();
  const store = await openRedisStore(options);
  const placeOf = (at: Slot) => places[table.ownerOf(at)] as ShardPlace; // one place per shard
  return {
    store,
    places,
    placeOf,
    call: async (command, ...args) => places[0]?.client.callBuffer(command, ...args),
    nowUs: () => nowUs,
    advance: async (ms) => {
      nowUs += ms * 1000;
      await setClocks();
    },
    lose: async (address) => {
      const location = locationOf(address);
      const { client, keys } = placeOf(location.slot);
      await client.del(keys.record(location), keys.body(location));
      await client.hdel(keys.bucket(location), Buffer.from(location.id, "base64url"));
    },
    noticeLoss: async (from) => {
      for (const { client, keys } of places) {
        const last = Number((await client.getrangeBuffer(keys.header, 16, 23)).readBigUInt64BE());
        const loss = { from: epochUs(from * 1000), to: epochUs(Math.max(nowUs, last)), what: "a test took it" };
        await client.set(keys.losses, writeLosses(withLoss(readLosses((await client.get(keys.losses)) ?? ""), loss)));
      }
    },
    putStream: async (at, stream) => {
      const location = streamLocationOf(at);
      const { client, keys } = placeOf(location.slot);
      if (stream === undefined) await client.del(keys.stream(location));
      else await client.set(keys.stream(location), packStream(stream));
    },
    close: async () => {
      await store.close();
      await remove();
    },
  };
}
