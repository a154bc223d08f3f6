import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { type IdempotencyStore, StoreOpenError } from "../../../src/store/port.ts";
import { GENERATION_KEY, HEADER_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";
import { address } from "../../support/commands.ts";
import { untilReady } from "../../support/ready.ts";
import { shardsOn } from "../../support/redis-harness.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// The shard "table" is a sidecar's list of shard names. A sidecar "stamps" an unused shard by writing a digest of the
// table (the stamp) to the shard's header key, and a JSON "marker" that names the shard and the table. A "gap" is a gap
// window.

const lab = redisLab();

/** An address whose record lives on that shard of the table. */
function addressOn(names: readonly string[], shard: string) {
  const table = shardTable(names);
  for (;;) {
    const at = address();
    if (table.names[table.ownerOf(locationOf(at).slot)] === shard) return at;
  }
}

function start(store: IdempotencyStore, at = address()) {
  return subjectOf(live(store), at).start();
}

async function servers(count: number): Promise<RedisServer[]> {
  return Promise.all(Array.from({ length: count }, () => lab.server()));
}

const codes = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);
const lost = (store: IdempotencyStore) => codes(store).includes("DATA_LOST");

describe("an unused Redis", () => {
  it("gets a stamp and a marker, and is served without a gap", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    expect(store.status()).toMatchObject({ kind: "redis", serving: true, gaps: [] });
    expect(await lab.stamped(server)).toBe(true);
    const marker = JSON.parse((await lab.client(server).get(GENERATION_KEY)) ?? "");
    expect(marker).toMatchObject({ shard: "main", shards: ["main"], runId: expect.stringMatching(/^[0-9a-f]{40}$/) });
  });

  it("is stamped once by sidecars that start together, and none of them sees a loss", async () => {
    const server = await lab.server();
    const stores = await Promise.all(Array.from({ length: 6 }, () => lab.open(main(server))));
    for (const store of stores) expect(store.status()).toMatchObject({ serving: true, gaps: [] });
    const [one, ...others] = await Promise.all(stores.map((store) => start(store)));
    expect(new Set([one, ...others].map((each) => each?.record.token)).size).toBe(6);
  });

  it("is stamped for each of three shards, also when several sidecars start together", async () => {
    const three = await servers(3);
    const stores = await Promise.all(Array.from({ length: 4 }, () => lab.open(shardsOn(three))));
    for (const store of stores) {
      expect(store.status()).toMatchObject({ serving: true, gaps: [] });
      expect(store.status().shards.map(({ state }) => state)).toEqual(["serving", "serving", "serving"]);
      expect(lost(store)).toBe(false);
    }
    expect(await Promise.all(three.map(lab.stamped))).toEqual([true, true, true]);
  });

  it("is stamped only by the first sidecar, and the next sidecar changes nothing", async () => {
    const server = await lab.server();
    const first = await lab.open(main(server));
    const at = address();
    const { record } = await start(first, at);
    const before = await lab.client(server).get(GENERATION_KEY);
    const second = await lab.open(main(server));
    expect(second.status()).toMatchObject({ serving: true, gaps: [] });
    expect((await subjectOf(live(second), at).finish(record.token)).record.state).toBe("succeeded");
    expect(await lab.client(server).get(GENERATION_KEY)).toBe(before);
  });

  it("keeps the data of two databases separate", async () => {
    const server = await lab.server();
    const [zero, one] = [await lab.open(main(server, 0)), await lab.open(main(server, 1))];
    const at = address();
    await start(zero, at);
    expect((await start(one, at)).record.attempts).toBe(1);
  });
});

describe("a shard whose stamp or marker does not match the sidecar's table", () => {
  it.each([
    ["an unsharded Redis", ["main"], ["a"]],
    ["one shard removed", ["a", "b"], ["a"]],
    ["one shard added", ["a"], ["a", "b"]],
    ["a renamed shard", ["a", "b"], ["a", "z"]],
  ])("is rejected at startup with both tables named: %s", async (_what, before, after) => {
    const two = await servers(2);
    const on = (names: readonly string[]) => names.map((name, n) => ({ name, url: two[n]?.url() ?? "" }));
    await lab.open(on(before));
    const opening = lab.open(on(after));
    await expect(opening).rejects.toThrow(StoreOpenError);
    const tables = `the table of ${before.join(", ")} .*this sidecar's table is ${after.join(", ")} .*onceward copy`;
    await expect(lab.open(on(after))).rejects.toThrow(new RegExp(tables));
  });

  it("is rejected if the URLs of two shards are swapped, although their stamp is the same", async () => {
    const [one, two] = await servers(2);
    const on = (a = one, b = two) => [
      { name: "a", url: a?.url() ?? "" },
      { name: "b", url: b?.url() ?? "" },
    ];
    await lab.open(on());
    await expect(lab.open(on(two, one))).rejects.toThrow("two addresses are swapped or equal");
  });

  it("is rejected if two shards of the table are the same Redis", async () => {
    const server = await lab.server();
    const store = await lab
      .open([
        { name: "a", url: server.url() },
        { name: "b", url: server.url() },
      ])
      .catch((error: unknown) => error);
    if (store instanceof Error) expect(store.message).toContain("two addresses are swapped or equal");
    else await expect.poll(() => (store as IdempotencyStore).status().serving, SOON).toBe(false);
  });

  it("stops a running store on all its shards with SHARD_TABLE_CHANGED", async () => {
    const three = await servers(3);
    const store = await lab.open(shardsOn(three));
    const client = lab.client(three[1] as RedisServer);
    await client.set(HEADER_KEY, Buffer.concat([shardTable(["other"]).stamp, Buffer.alloc(8)]));
    await expect(start(store, addressOn(["a", "b", "c"], "b"))).rejects.toMatchObject({ code: "SHARD_TABLE_CHANGED" });
    expect(store.status().serving).toBe(false);
    const states = () => store.status().shards.map(({ state }) => state);
    await expect.poll(states, SOON).toEqual(["refused", "refused", "refused"]);
    expect(store.status().reason).toMatch(/different shard table|is stamped for/);
    const refused = start(store, addressOn(["a", "b", "c"], "a"));
    await expect(refused).rejects.toMatchObject({ code: "SHARD_TABLE_CHANGED", shard: "b" });
  });

  it.each([
    ["of the normal length", 24],
    ["that is empty", 0],
    ["longer than 255 bytes", 1000],
  ])("is served again once its correct header replaces a wrong header %s", async (_what, length) => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const client = lab.client(server);
    const kept = (await client.getBuffer(HEADER_KEY)) as Buffer;
    await client.set(HEADER_KEY, Buffer.alloc(length, 1));
    await client.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    await expect.poll(() => store.status().shards[0]?.state, SOON).toBe("refused");
    await client.set(HEADER_KEY, kept);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  });
});

describe("a table with one shard down", () => {
  it("is not stamped until every shard has been reached", async () => {
    const three = await servers(3);
    await three[2]?.stop();
    const store = await lab.open(shardsOn(three), { firstVerifyTimeout: durationMs(300) });
    expect(store.status().serving).toBe(false);
    expect(store.status().reason).toContain("not every shard in the table has been reached yet");
    expect(await lab.stamped(three[0] as RedisServer)).toBe(false);
    await three[2]?.restart();
    await untilReady(store);
    expect(store.status().gaps).toEqual([]);
  });

  it("serves from the other shards if they are stamped", async () => {
    const three = await servers(3);
    await (await lab.open(shardsOn(three))).close();
    await three[2]?.stop();
    const store = await lab.open(shardsOn(three), { firstVerifyTimeout: durationMs(300) });
    await expect
      .poll(() => store.status().shards.map(({ state }) => state), SOON)
      .toEqual(["serving", "serving", "unavailable"]);
    await start(store, addressOn(["a", "b", "c"], "a"));
    await expect(start(store, addressOn(["a", "b", "c"], "c"))).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
      shard: "c",
    });
  });
});
