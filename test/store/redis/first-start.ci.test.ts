import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { locationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { GENERATION_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";
import { address } from "../../support/commands.ts";
import { live, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// A shard "table" is a sidecar's list of shard names. A sidecar "claims" an unused shard by "stamping" it: it writes a
// digest of its table there. It serves only once all shards of its table have that stamp. A "probe" is a sidecar's
// check of a shard.

const lab = redisLab();
/** Each sidecar starts first in one round. Every round has its own database, as a fresh Redis. */
const ROUNDS = 2;
/** Time limit for all rounds, in ms. Each round opens two stores on a busy machine. */
const ROUNDS_MS_MAX = 120_000;
/** Longer than the pause between two probes of a shard that waits, ms. */
const A_WHILE = durationMs(3000);
/** A call about every millisecond, for longer than a first start takes. */
const TRIES = 600;
const BRIEF = durationMs(300);

type Servers = Readonly<Record<string, RedisServer>>;

async function threeServers(): Promise<Servers> {
  const [a, b, c] = [await lab.server(), await lab.server(), await lab.server()];
  return { a, b, c };
}

const shardsNamed = (servers: Servers, names: readonly string[], db = 0) =>
  names.map((name) => ({ name, url: servers[name]?.url(db) ?? "" }));

const ownerOf = (names: readonly string[], at: ReturnType<typeof address>) => {
  const table = shardTable(names);
  return table.names[table.ownerOf(locationOf(at).slot)];
};

/** An address that each of two tables assigns to a shard that the other table lacks. */
function disputedAddress(one: readonly string[], two: readonly string[]) {
  for (;;) {
    const at = address();
    if (!two.includes(ownerOf(one, at) ?? "") && !one.includes(ownerOf(two, at) ?? "")) return at;
  }
}

const start = (store: IdempotencyStore, at = address()) => subjectOf(live(store), at).start();
const states = (store: IdempotencyStore) => store.status().shards.map(({ state }) => state);

describe("two sidecars with different shard tables that start together on unused servers", () => {
  it.each([
    [
      ["a", "b"],
      ["a", "c"],
    ],
    [
      ["a", "c"],
      ["b", "c"],
    ],
    [
      ["a", "b"],
      ["b", "c"],
    ],
  ])(
    "never both start an attempt for the same address: %j and %j",
    async (one, two) => {
      const servers = await threeServers();
      let winners = 0;
      for (let db = 0; db < ROUNDS; db++) {
        const at = disputedAddress(one, two);
        const run = async (names: readonly string[]) => {
          // Calls from the start, to catch a loser that serves even briefly.
          const store = await lab.open(shardsNamed(servers, names, db), { firstVerifyTimeout: durationMs(1) });
          for (let left = TRIES; ; left--) {
            try {
              return await start(store, at);
            } catch (fault) {
              if (left === 0) throw fault;
              await sleep(durationMs(1));
            }
          }
        };
        const outcomes = await Promise.allSettled(db % 2 === 0 ? [run(one), run(two)] : [run(two), run(one)]);
        const started = outcomes.filter(({ status }) => status === "fulfilled").length;
        expect(started).toBeLessThanOrEqual(1);
        winners += started;
      }
      expect(winners).toBe(ROUNDS);
    },
    ROUNDS_MS_MAX,
  );
});

describe("a shard table that is not fully claimed", () => {
  it("is not served if another table won one of its shards, even after that shard goes down", async () => {
    const servers = await threeServers();
    await servers.c?.stop();
    const loser = await lab.open(shardsNamed(servers, ["a", "c"]), { firstVerifyTimeout: BRIEF });
    const winner = await lab.open(shardsNamed(servers, ["a", "b"]));
    expect(states(winner)).toEqual(["serving", "serving"]);
    await servers.a?.stop();
    await servers.c?.restart();
    await sleep(A_WHILE);
    expect(states(loser)).not.toContain("serving");
    expect(await lab.stamped(servers.c as RedisServer)).toBe(false);
  });

  it("is not served, not even from its stamped shards, until all its shards are stamped", async () => {
    const servers = await threeServers();
    await (await lab.open(shardsNamed(servers, ["a", "c"]))).close();
    // The state after a sidecar exits between stamping the first shard and the second.
    const [a, c] = [lab.client(servers.a as RedisServer), lab.client(servers.c as RedisServer)];
    const marker = JSON.parse((await a.get(GENERATION_KEY)) ?? "");
    expect(marker.tableWon).toBe(true);
    await a.set(GENERATION_KEY, JSON.stringify({ ...marker, tableWon: false }));
    await c.flushall();
    await servers.c?.stop();
    const store = await lab.open(shardsNamed(servers, ["a", "c"]), { firstVerifyTimeout: BRIEF });
    expect(store.status().shards[0]).toMatchObject({
      state: "unavailable",
      reason: "waiting until every shard in the table is stamped",
    });
    await servers.c?.restart();
    await expect.poll(() => states(store), SOON).toEqual(["serving", "serving"]);
    expect(store.status().gaps).toEqual([]);
  });
});
