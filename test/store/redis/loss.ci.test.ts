import { describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { epochMs } from "../../../src/base/units.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { GENERATION_KEY, HEADER_KEY, RUN_KEY, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { address } from "../../support/commands.ts";
import { shardsOn } from "../../support/redis-harness.ts";
import { ACCEPTS_LAG, acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE, type RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// Each shard has a "header" key with a stamp (a digest of the shard names) and the last token, and a "marker" key with
// an id of its data. A third key holds the number of each sidecar's last write, at an index that the sidecar picks at
// random. A sidecar "probes" (checks) these keys whenever it connects. A "gap" is a gap window. After a loss, a sidecar
// stops serving until an operator accepts it.

const lab = redisLab();

const start = (store: IdempotencyStore, at = address()) => subjectOf(live(store), at).start();
const codes = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);
const reportsLoss = (store: IdempotencyStore) => codes(store).includes("DATA_LOST");

/** Waits until the shard has recorded whether the server's current run lacks any data. */
async function waitForLossCheck(server: RedisServer): Promise<void> {
  const client = lab.client(server);
  const run = /run_id:(\w+)/.exec(await client.info("server"))?.[1] ?? "";
  await expect.poll(() => client.get(RUN_KEY), SOON).toContain(run);
}

/** Closes all other connections to a server, so that stores reconnect and probe it. */
const disconnectStores = (server: RedisServer) =>
  lab.client(server).call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");

/** Sets the last write recorded on a server back by `us` µs, and returns the new value in ms. */
async function rewindLastWrite(server: RedisServer, us: bigint): Promise<number> {
  const client = lab.client(server);
  const tokens = (await client.getBuffer(TOKENS_KEY)) ?? Buffer.alloc(0);
  const at = tokens.length - 8; // only one sidecar has an entry
  const token = tokens.readBigUInt64BE(at) - us;
  tokens.writeBigUInt64BE(token, at);
  await client.set(TOKENS_KEY, tokens);
  return Math.floor(Number(token) / 1000);
}

describe("a data loss", () => {
  it("by a flush is detected by the next call and reported as a gap, once it is accepted", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const at = address();
    const { record } = await start(store, at);
    const goodUntil = Date.now();
    await lab.client(server).flushall();
    await expect(start(store)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", shard: "main" });
    await acceptLoss(store);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    const [gap] = store.status().gaps;
    expect(gap).toMatchObject({ shard: "main", from: 0 });
    expect(gap?.to).toBeGreaterThanOrEqual(goodUntil);
    expect(codes(store)).toContain("DATA_LOST");
    expect(await lab.stamped(server)).toBe(true);
    expect((await start(store, at)).record.token).toBeGreaterThan(record.token);
  });

  it("does not cause lower tokens, even if the server's clock is an hour behind the last token", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const client = lab.client(server);
    const ahead = Buffer.alloc(8);
    ahead.writeBigUInt64BE(BigInt(Date.now() + 3_600_000) * 1000n);
    await client.setrange(HEADER_KEY, 16, ahead); // as if the clock had been ahead for one call
    const at = address();
    const { record: before } = await start(store, at);
    expect(before.token).toBeGreaterThan(ahead.readBigUInt64BE());
    await client.flushall();
    await expect(start(store)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await acceptLoss(store);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    const { record: after } = await start(store, at);
    expect(after.token).toBeGreaterThan(before.token);
    expect(await subjectOf(live(store), at).complete(before.token)).toMatchObject({ kind: "fenced" });
    expect(await subjectOf(live(store), at).complete(after.token)).toMatchObject({ kind: "stored" });
  });

  it("of the last-writes key, which now holds a value of the wrong type, fails no call", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    await lab.client(server).lpush(TOKENS_KEY, "somebody else's");
    const { record } = await start(store);
    expect(record.attempts).toBe(1);
  });

  it("is reported by every sidecar, whichever noticed it first", async () => {
    const server = await lab.server();
    const [one, two] = [await lab.open(main(server)), await lab.open(main(server))];
    await lab.client(server).flushall();
    await expect(start(one)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await acceptLoss(one);
    await expect.poll(() => one.status().serving, SOON).toBe(true);
    await disconnectStores(server);
    await expect.poll(() => two.status().gaps.length, SOON).toBe(1);
    await expect.poll(() => two.status().serving, SOON).toBe(true);
    expect(one.status().gaps).toHaveLength(1);
  });

  it("by a restart without data is detected on reconnect, before any call", async () => {
    const server = await lab.server({ args: NO_PERSISTENCE });
    const store = await lab.open(main(server), ACCEPTS_LAG);
    await start(store);
    await server.kill();
    await server.restart();
    await acceptLoss(store);
    await expect.poll(() => reportsLoss(store), SOON).toBe(true);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(store.status().gaps).toHaveLength(1);
  });

  it("of only the header key or only the marker key is detected", async () => {
    for (const key of [HEADER_KEY, GENERATION_KEY]) {
      const server = await lab.server();
      const store = await lab.open(main(server));
      await lab.client(server).del(key);
      await disconnectStores(server);
      await acceptLoss(store);
      await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
      await expect.poll(() => store.status().serving, SOON).toBe(true);
      expect(await lab.stamped(server)).toBe(true);
    }
  });

  it("of acknowledged writes is detected although stamp and marker are intact", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    await start(store);
    const from = await rewindLastWrite(server, 1n);
    await disconnectStores(server);
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    expect(store.status().warnings.at(-1)?.message).toContain("has lost the writes acknowledged since");
    expect(store.status().gaps[0]?.from).toBe(from);
  });

  it("of one sidecar's writes is detected although another sidecar has written since", async () => {
    const server = await lab.server();
    // The two sidecars pick different last-writes indexes.
    const one = await lab.open(main(server), { random: () => 0.2 });
    const two = await lab.open(main(server), { random: () => 0.7 });
    await start(two);
    const client = lab.client(server);
    const saved = await Promise.all([HEADER_KEY, TOKENS_KEY].map(async (key) => [key, await client.getBuffer(key)]));
    for (let n = 0; n < 5; n++) await start(two);
    await client.mset(...saved.flat().map((part) => part ?? ""));
    await start(one);
    await disconnectStores(server);
    await acceptLoss(two);
    await expect.poll(() => two.status().gaps.length, SOON).toBe(1);
    expect(two.status().warnings.at(-1)?.message).toContain("has lost the writes acknowledged since");
  });

  it("stays detectable if two sidecars pick the same last-writes index, because one picks again", async () => {
    const server = await lab.server();
    for (let opened = 0; opened < 2; opened++) {
      let drawn = 0;
      await start(await lab.open(main(server), { random: () => (drawn++ % 2 === 0 ? 0.25 : 0.75) }));
    }
    const numbers = (await lab.client(server).getBuffer(TOKENS_KEY)) ?? Buffer.alloc(0);
    const places = Array.from({ length: numbers.length / 8 }, (_, place) => numbers.readBigUInt64BE(8 * place));
    expect(places.filter((number) => number > 0n)).toHaveLength(2);
  });

  it("is not reported if one sidecar began an attempt and another sidecar repeated that Begin", async () => {
    const server = await lab.server();
    const one = await lab.open(main(server), { random: () => 0.2 });
    const two = await lab.open(main(server), { random: () => 0.7 });
    const at = address();
    await subjectOf(live(one), at).start({ attemptId: "mine" });
    expect((await subjectOf(live(two), at).start({ attemptId: "mine" })).resumed).toBe(true);
    await disconnectStores(server);
    // A response now comes through a new connection, and therefore after a probe.
    await expect
      .poll(
        () =>
          subjectOf(live(two))
            .begin()
            .catch(() => "not yet"),
        SOON,
      )
      .toMatchObject({ kind: "started" });
    expect(two.status().gaps).toEqual([]);
  });

  it("is not reported if calls arrive while a shard is probed", async () => {
    for (let round = 0; round < 3; round++) {
      const store = await lab.open(shardsOn([await lab.server(), await lab.server()]));
      // Each shard is probed again once the other has been reached. Both serve by then.
      for (let n = 0; n < 50; n++) await start(store);
      expect(store.status().gaps).toEqual([]);
      expect(reportsLoss(store)).toBe(false);
    }
  });

  it("of the last write is reported only for the affected shard", async () => {
    const two = [await lab.server(), await lab.server()] as const;
    const store = await lab.open(shardsOn(two));
    const all = Array.from({ length: 20 }, () => address());
    for (const at of all) await start(store, at);
    const from = await rewindLastWrite(two[1], 1_000_000n);
    for (const server of two) await disconnectStores(server);
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    expect(store.status().gaps).toEqual([{ shard: "b", from, to: expect.any(Number) }]);
    expect(store.status().warnings.at(-1)?.message).toContain("has lost the writes acknowledged since");
  });

  it("of one of three shards, found by a new sidecar, is a gap with an unknown start", async () => {
    const three = await Promise.all([lab.server(), lab.server(), lab.server()]);
    await (await lab.open(shardsOn(three))).close();
    await lab.client(three[1]).flushall();
    const store = await lab.open(shardsOn(three));
    await acceptLoss(store);
    await expect
      .poll(() => store.status().shards.map(({ state }) => state), SOON)
      .toEqual(["serving", "serving", "serving"]);
    expect(store.status().gaps).toEqual([{ shard: "b", from: 0, to: expect.any(Number) }]);
  });

  it("is not reported if a server without fsync kept every sidecar's last write", async () => {
    const server = await lab.server();
    const stores = [await lab.open(main(server)), await lab.open(main(server))];
    const at = address();
    for (const store of stores) await start(store);
    for (const store of stores) await subjectOf(live(store), at).begin();
    await server.kill();
    for (const store of stores) await expect.poll(() => store.status().serving, SOON).toBe(false);
    await server.restart();
    await waitForLossCheck(server);
    for (const store of stores) expect(store.status()).toMatchObject({ serving: true, gaps: [] });
  });

  it.each([undefined, true])(
    "is not suspected for a sidecar that shut down cleanly before a restart (strict: %s)",
    async (strict) => {
      const server = await lab.server();
      if (strict) await lab.accept(server);
      const [ended, stays] = [await lab.open(main(server), { strict }), await lab.open(main(server), { strict })];
      await start(ended);
      await ended.close();
      await server.kill();
      await server.restart();
      await waitForLossCheck(server);
      expect(stays.status()).toMatchObject({ serving: true, gaps: [] });
    },
  );

  it.each([undefined, true])(
    "is assumed if a sidecar never returns after a server without fsync restarts (strict: %s)",
    async (strict) => {
      const server = await lab.server();
      if (strict) await lab.accept(server);
      const proxy = await lab.proxy(server);
      const [gone, stays] = [await lab.open(main(proxy), { strict }), await lab.open(main(server), { strict })];
      await start(stays);
      await start(gone);
      const last = Date.now();
      await proxy.close();
      await server.kill();
      await server.restart();
      const later = await lab.open(main(server), { strict });
      if (strict) {
        for (const store of [stays, later]) await expect.poll(() => store.status().reason, SOON).toContain("is gone");
        await lab.accept(server);
      } else await expect.poll(() => start(stays).catch(() => "not yet"), SOON).toMatchObject({ kind: "started" });
      for (const store of [stays, later]) {
        await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
        await expect.poll(() => store.status().serving, SOON).toBe(true);
        expect(store.status().gaps[0]?.from).toBeLessThanOrEqual(last);
        expect(store.status().gaps[0]?.from).toBeGreaterThan(last - 60_000);
      }
    },
  );

  it("of a single result is detected after AOF was briefly turned off", async () => {
    const server = await lab.server({ args: AOF_ALWAYS });
    const store = await lab.open(main(server));
    const { record } = await start(store);
    await lab.client(server).config("SET", "appendonly", "no");
    expect((await subjectOf(live(store), record.address).complete(record.token)).kind).toBe("stored");
    await server.kill();
    await server.restart();
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    expect(store.status().warnings.at(-1)?.message).toContain("has lost the writes acknowledged since");
  });

  it.each([
    ["is correct", 0],
    ["steps back", -3_600_000],
    ["steps ahead", 3_600_000],
  ])("is not reported after a restart with appendfsync always while the clock %s", async (_what, step) => {
    const server = await lab.server({ args: AOF_ALWAYS });
    let ahead = 0;
    const clock = { ...systemClock, now: () => epochMs(systemClock.now() + ahead) };
    const store = await lab.open(main(server), { clock });
    const at = address();
    const { record } = await start(store, at);
    await server.kill();
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    ahead = step;
    await server.restart();
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(store.status().gaps).toEqual([]);
    expect((await subjectOf(live(store), at).finish(record.token)).record.token).toBe(record.token);
  });
});
