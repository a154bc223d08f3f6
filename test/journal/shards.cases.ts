/** The journal while one of several Redis servers is flushed or full. The first one has the setting. */
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { countReplays, gapsOf, POLL, readySidecar, redis, runEffects, sidecarOn } from "../copy/lab.ts";
import { eventually } from "../support/eventually.ts";
import { openClient, refusalOf } from "../support/grpc.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { covers, JOURNAL, keysIn, published, reasonsIn } from "./lab.ts";
import { readJournal } from "./read.ts";

const SHORT = { namespaces: { default: { journal: "1s" } } };

/** Each returns an empty store on two servers. */
const STORES = {
  async shards() {
    const [a, b] = [await redis(), await redis()];
    return { url: `a=${a.url()},b=${b.url()}`, servers: [a.client(), b.client()] };
  },
  async cluster() {
    const cluster = await RedisCluster.start({ masters: 2 });
    onTestFinished(() => cluster.remove());
    return { url: cluster.url(), servers: cluster.nodes.map((node) => cluster.client(node)) };
  },
};

/** Starts a sidecar with a journal, and runs 200 effects. */
async function journaled(name: keyof typeof STORES, env = JOURNAL) {
  const { url, servers } = await STORES[name]();
  const sidecar = await readySidecar(url, env);
  await published(sidecar);
  await runEffects(sidecar, 200);
  const marks = await Promise.all(servers.map((server) => server.keys("*index:namespaces:journal")));
  const [first, other] = marks[0]?.length ? servers : servers.toReversed();
  if (first === undefined || other === undefined) throw new Error("the store needs two servers");
  return { url, sidecar, first, other, paidAt: Date.now() };
}

async function countRows(...servers: readonly Redis[]): Promise<number> {
  let rows = 0;
  for (const server of servers)
    for (const key of await server.keys("*index:journal:*")) rows += await server.zcard(key);
  return rows;
}

/** Starts a sidecar without the setting, after a flush that no sidecar has seen. */
async function afterFlush(url: string) {
  const sidecar = await readySidecar(url, { ONCEWARD_STRICT: "false" });
  await expect.poll(() => gapsOf(sidecar), POLL).not.toEqual([]);
  return sidecar;
}

export function flushCases(name: keyof typeof STORES): void {
  describe(`the journal after a flush on the store ${name}`, { timeout: 180_000 }, () => {
    it.each(["first", "other"] as const)("goes on after a flush of the %s server, with a lasting hole", async (one) => {
      const { url, sidecar, paidAt, ...servers } = await journaled(name);
      await servers[one].flushall();
      const left = await countRows(servers.first, servers.other);
      // No call has shown the sidecar the loss yet. This client does not retry.
      const client = openClient(sidecar.address);
      onTestFinished(() => client.close());
      expect((await refusalOf(client.listOutcomes({}))).errorInfo?.reason).toBe("STORE_UNAVAILABLE");
      await eventually(async () => {
        await sidecar.call("AdminService/AcceptLoss", {});
        return client.listOutcomes({});
      });
      await runEffects(sidecar, 200, "after");
      await published(sidecar);
      expect(covers((await readJournal(sidecar)).holes, "LOST", paidAt)).toBe(true);
      const gapEnd = Math.max(...(await gapsOf(sidecar)).map(({ to }) => to));
      await sidecar.stop();
      await expect.poll(Date.now, POLL).toBeGreaterThan(gapEnd + 1000);
      const later = await readySidecar(url, { ONCEWARD_RETENTION: "1s", ONCEWARD_TOMBSTONE_RETENTION: "1s" });
      expect(await gapsOf(later)).toEqual([]);
      await runEffects(later, 200, "followed");
      const { outcomes, holes } = await readJournal(later);
      expect([outcomes.length, await countReplays(later, 200)]).toEqual([left + 400, left]);
      expect(covers(holes, "LOST", paidAt)).toBe(true);
    });

    it("goes on without the setting after the first server was flushed while no sidecar ran", async () => {
      const { url, sidecar, first, other } = await journaled(name);
      await sidecar.stop();
      await first.flushall();
      const left = await countRows(other);
      const startedAt = Date.now();
      const follower = await afterFlush(url);
      expect(await published(follower)).toBeGreaterThan(startedAt);
      await expect.poll(() => reasonsIn(follower), POLL).toEqual(["NOT_STARTED", "LOST"]);
      await follower.stop();
      const later = await readySidecar(url);
      await runEffects(later, 200, "after");
      expect(await keysIn(later)).toHaveLength(left + 200);
    });

    it("has no journal after a flush of all servers and a restart without the setting", async () => {
      const { url, sidecar, first, other } = await journaled(name);
      await sidecar.stop();
      await Promise.all([first.flushall(), other.flushall()]);
      const fresh = await readySidecar(url);
      await runEffects(fresh, 200);
      expect(await readJournal(fresh)).toEqual({ outcomes: [], holes: [{ reason: "NOT_STARTED" }] });
      await fresh.stop();
      expect([await first.keys("*journal*"), await other.keys("*journal*")]).toEqual([[], []]);
    });
  });
}

export function expiryCases(name: keyof typeof STORES): void {
  describe(`the expiry of the journal's rows on the store ${name}`, { timeout: 180_000 }, () => {
    it.each(["first", "other"] as const)("writes and removes rows while the %s server is full", async (one) => {
      const { url, sidecar, ...servers } = await journaled(name);
      const addresses = Array.from({ length: 100 }, (_, n) => ({ key: `running${n}` }));
      const begun = await sidecar.call("IdempotencyService/BeginBatch", {
        items: addresses.map((address) => ({ address, attemptId: "one", leaseMs: 300_000 })),
      });
      await servers[one].config("SET", "maxmemory", "1");
      const items = begun.items.map(({ response }, n) => {
        return { address: addresses[n], fencingToken: response?.attempt?.fencingToken, kind: "SUCCEEDED" as const };
      });
      const completed = await sidecar.call("IdempotencyService/CompleteBatch", { items });
      expect(completed.items.flatMap(({ error }) => error ?? [])).toEqual([]);
      expect(await keysIn(sidecar, { keyContains: "running" })).toHaveLength(100);
      const paidAt = Date.now();
      await sidecar.stop();
      await expect.poll(Date.now, POLL).toBeGreaterThan(paidAt + 1000);
      await sidecarOn(url, {}, SHORT);
      await expect.poll(() => countRows(servers.first, servers.other), POLL).toBe(0);
    });

    it.each(["on", "off"])(
      "removes expired rows after a flush of the first server if the journal was %s",
      async (was) => {
        const { url, sidecar, first, other, paidAt } = await journaled(name, { ONCEWARD_JOURNAL: "4s" });
        await sidecar.stop();
        if (was === "off") {
          const off = await readySidecar(url, {}, { namespaces: { default: { journal: "off" } } });
          await expect.poll(() => reasonsIn(off), POLL).toContain("OFF");
          await off.stop();
        }
        await first.flushall();
        expect(await countRows(other)).toBeGreaterThan(0);
        await expect.poll(Date.now, POLL).toBeGreaterThan(paidAt + 4000);
        const follower = await afterFlush(url);
        await expect.poll(() => countRows(other), POLL).toBe(0);
        expect((await reasonsIn(follower)).includes("OFF")).toBe(was === "off");
      },
    );
  });
}
