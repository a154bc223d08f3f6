import { Redis } from "ioredis";
import { systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import { durationMs, epochUs } from "../../src/base/units.ts";
import { type Location, locationOf, streamLocationOf } from "../../src/domain/address.ts";
import { withLoss } from "../../src/domain/loss.ts";
import { packStream } from "../../src/store/format/stream.ts";
import { readLosses, writeLosses } from "../../src/store/losses.ts";
import { openRedisStore, type RedisStoreOptions } from "../../src/store/redis/open.ts";
import { HEADER_KEY, LOSSES_KEY, recordKey, streamKey } from "../../src/store/redis/scripts/keys.ts";
import { shardTable } from "../../src/store/redis/shards/shard-table.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import type { Harness } from "../conformance/harness.ts";
import { HOUR } from "./commands.ts";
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
    strict: false,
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

export interface RedisHarness extends Harness {
  readonly servers: readonly RedisServer[];
  /** Sends the first server a command, past the store; what it answers is bytes. */
  call(command: string, ...args: ReadonlyArray<string | Buffer>): Promise<unknown>;
}

/** A store on so many Redis of its own, under a clock that only the test moves. */
export async function openRedis(count: number, parts: Partial<RedisStoreOptions> = {}): Promise<RedisHarness> {
  const servers = await Promise.all(Array.from({ length: count }, () => RedisServer.start()));
  const clients = servers.map((server) => new Redis({ path: server.socket }));
  let nowUs = Date.now() * 1000;
  const setClocks = () => Promise.all(clients.map((client) => client.set(CLOCK_KEY, String(nowUs))));
  await setClocks();
  const shards = shardsOn(servers);
  const table = shardTable(shards.map(({ name }) => name));
  const store = await openRedisStore(storeOptions(shards, { ...parts, clockSnippet: CLOCK_SNIPPET }));
  return {
    store,
    servers,
    call: async (command, ...args) => clients[0]?.callBuffer(command, ...args),
    nowUs: () => nowUs,
    advance: async (ms) => {
      nowUs += ms * 1000;
      await setClocks();
    },
    lose: async (address) => {
      const place = locationOf(address);
      await clients[table.ownerOf(place.slot)]?.del(recordKey(place), bodyKey(place));
    },
    noticeLoss: async (from) => {
      for (const client of clients) {
        const last = Number((await client.getrangeBuffer(HEADER_KEY, 16, 23)).readBigUInt64BE());
        const loss = { from: epochUs(from * 1000), to: epochUs(Math.max(nowUs, last)), what: "a test took it" };
        await client.set(LOSSES_KEY, writeLosses(withLoss(readLosses((await client.get(LOSSES_KEY)) ?? ""), loss)));
      }
    },
    putStream: async (at, stream) => {
      const place = streamLocationOf(at);
      const client = clients[table.ownerOf(place.slot)];
      if (stream === undefined) await client?.del(streamKey(place));
      else await client?.set(streamKey(place), packStream(stream));
    },
    close: async () => {
      await store.close();
      for (const client of clients) client.disconnect();
      for (const server of servers) await server.remove();
    },
  };
}
